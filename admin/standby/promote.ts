import { randomUUID } from "node:crypto";
import { invalidArgument, requireOptions, type SpanMqError } from "../../client/internal.ts";
import { writeDemotionNotice } from "../../core/broker/standby/promotion/notice.ts";
import { listPrimariesOf } from "../../core/config/standby.ts";
import { toDestinationKey } from "../../core/destination/destination.ts";
import { brokerId } from "../../core/ids.ts";
import { findPromotionBetween, isForced } from "../../core/link/promotion.ts";
import type { AdminBroker } from "../shared/broker.ts";
import { parseName } from "../shared/names.ts";
import { type AdminNetwork, withTimeout } from "../shared/network.ts";
import type { PromoteRequest, RecoveryResult } from "../types/standby.ts";
import { readLastHeard } from "./contact.ts";
import { runJob } from "./job.ts";
import { promotePlanned } from "./planned.ts";
import { adviseSince, reportSince } from "./since.ts";
import { getStoredGaps } from "./status.ts";
import { addSubscriptions, listUnrecoverable } from "./subscriptions.ts";
import { checkWaitOptions, toTime } from "./wait.ts";

/** Unless the promotion is planned, this needs only the region of `to`. */
export async function promote(
  network: AdminNetwork,
  request: PromoteRequest,
): Promise<RecoveryResult> {
  requireOptions("promote", request);
  checkWaitOptions(request);
  const since = chooseSince(request);
  if (request.planned) return promotePlanned(network, request);
  const standby = await network.open(request.to);
  const from = brokerId(request.from);
  if (!listPrimariesOf(standby.config, standby.config.broker).includes(from))
    throw notStandbyError(standby, from);
  const job = {
    job: "promote",
    id: randomUUID(),
    from,
    ...(request.dryRun && { isDryRun: true }),
    ...(request.allowRepeats && { allowRepeats: true }),
    ...(since !== undefined && { since }),
    ...(request.sinceFor !== undefined && {
      sinceFor: toDestinationKey(parseName(request.sinceFor)),
    }),
  } as const;
  let recovered: RecoveryResult;
  try {
    recovered = await runJob(standby, job, request);
  } finally {
    // The primary is often unreachable. The standby keeps telling it in any case.
    if (!request.dryRun && !request.signal?.aborted)
      await withTimeout(notifyPrimary(network, request), network.timeoutMs, from).catch(() => {});
  }
  const advised = request.dryRun ? await adviseSince(standby, job, recovered) : recovered;
  const result = addSubscriptions(advised, listUnrecoverable(standby, from));
  // The promotion has succeeded, even if this reading fails.
  const lastHeardAt = (await readLastHeard(standby).catch(() => undefined))?.get(from);
  const notCovered = getStoredGaps(standby.config, from);
  return {
    ...(typeof since === "number" ? reportSince(result, since) : result),
    ...(lastHeardAt !== undefined && { lastHeardAt }),
    ...(notCovered.length > 0 && { notCovered }),
  };
}

async function notifyPrimary(network: AdminNetwork, { from, to }: PromoteRequest): Promise<void> {
  const { record } = await network.open(to);
  const promotion = findPromotionBetween(record, brokerId(from), brokerId(to));
  if (promotion?.from === from && isForced(promotion) && promotion.acknowledgedAt === undefined)
    await writeDemotionNotice((await network.open(from)).stateStore, promotion);
}

function chooseSince({
  since,
  sinceFor,
  all,
  planned,
}: PromoteRequest): number | "all" | undefined {
  if ([since !== undefined, all, planned].filter(Boolean).length > 1)
    throw invalidArgument("use only one of since, all and planned");
  if (sinceFor !== undefined && since === undefined) throw invalidArgument("sinceFor needs since");
  if (all) return "all";
  return since === undefined ? undefined : toTime("since", since);
}

function notStandbyError({ config }: AdminBroker, from: string): SpanMqError {
  const primaries = listPrimariesOf(config, config.broker);
  const isReversed = listPrimariesOf(config, brokerId(from)).includes(config.broker);
  const kept = primaries.length > 0 ? `only for ${primaries.join(", ")}` : "for no broker";
  const advice = isReversed ? ` To move work back from ${from}, use a planned promotion.` : "";
  return invalidArgument(
    `broker ${config.broker} is not a standby of ${from}: it keeps copies ${kept}.${advice}`,
  );
}
