import { describeFailure } from "../../core/error-text.ts";
import type { PauseTarget } from "../../core/model/pauses.ts";
import { shell } from "../../core/shell-command.ts";
import { otherSubscriptions } from "../../core/standby/job-counts.ts";
import { createNameMatcher } from "../brokers/names.ts";
import type { AdminNetwork } from "../brokers/network.ts";
import { describePause, toSubscriptionOption } from "../pauses/format.ts";
import { listStoredPauses } from "../pauses/list.ts";
import type { RecoveryResult } from "../types/standby.ts";

/** Warns of each paused queue or subscription that a promotion fills. Never rejects. */
export async function describeFilledPauses(
  network: AdminNetwork,
  { broker, destinations }: RecoveryResult,
): Promise<string[]> {
  const filled = destinations.filter(({ total }) => total > 0);
  if (filled.length === 0) return [];
  try {
    const pauses = await listStoredPauses(await network.open(broker));
    return pauses
      .filter((pause) => filled.some((count) => isCountOf(count, pause)))
      .map(
        (pause) =>
          `${describePause(pause, broker, Date.now())} ${adviseResume(network, pause, broker)}`,
      );
  } catch (error) {
    return [`could not check for paused queues at ${broker}: ${describeFailure(error)}`];
  }
}

/** A promotion of very many queues or subscriptions sums some up under a pattern. */
function isCountOf(count: RecoveryResult["destinations"][number], pause: PauseTarget): boolean {
  return (
    [pause.subscription, otherSubscriptions].includes(count.subscription) &&
    createNameMatcher(count.destination)(pause.destination)
  );
}

function adviseResume(network: AdminNetwork, pause: PauseTarget, broker: string): string {
  const args = ["resume", pause.destination, ...toSubscriptionOption(pause), "--broker", broker];
  const command = network.formatCommand?.(args) ?? shell`spanmq resume ${args.slice(1)}`;
  return `Its messages wait there until you run: ${command}`;
}
