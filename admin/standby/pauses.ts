import { describeFailure } from "../../core/error-text.ts";
import { shell, toArguments } from "../../core/shell-command.ts";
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
      .filter(({ destination, subscription }) =>
        // A count's destination is a pattern if it sums up many small queues.
        filled.some(
          (count) =>
            count.subscription === subscription &&
            createNameMatcher(count.destination)(destination),
        ),
      )
      .map((pause) => {
        const resume = toArguments(["resume"], [pause.destination], toSubscriptionOption(pause));
        return (
          `${describePause(pause, broker, Date.now())} ` +
          shell`Its messages wait there until you run: spanmq ${resume}`
        );
      });
  } catch (error) {
    return [`could not check for paused queues at ${broker}: ${describeFailure(error)}`];
  }
}
