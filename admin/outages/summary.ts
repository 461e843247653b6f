import { formatNames } from "../../core/format-names.ts";
import { isRunning, type JobRecord } from "../../core/standby/jobs.ts";
import { formatDuration } from "../destinations/duration.ts";
import { promotesByItself } from "../standby/failovers.ts";
import { describeLastHeard, formatUtc, toLimitFlags } from "../standby/format.ts";
import { sumCounts } from "../standby/job.ts";
import { omitTestDestinations } from "../standby/test-destinations.ts";
import type { PromotionStatus } from "../types/standby.ts";
import type { OutageStep, OutageSummary } from "../types/status.ts";
import { type BrokerState, isDown, isWorking, type Outage, type OutageStandby } from "./find.ts";
import { markReturn } from "./format.ts";

type Advice = Pick<OutageSummary, "next" | "action" | "command">;

const stateTexts: Readonly<Record<BrokerState, string>> = {
  working: "works",
  returned: "has just returned",
  unreachable: "is down, or this machine cannot reach it",
  stopped: "is down: it answers, but handles no events",
  silent: "answers this machine, but its standby finds it down",
  unread: "was not read",
  reported: "was not read, but its standby finds it down",
};

/** Says what has failed, who has taken over, what happens next, and what the operator must do. */
export function summarizeOutage(outage: Outage, region: string | undefined): OutageSummary {
  const { broker, state, standby } = outage;
  const name = region === undefined ? broker : `${broker} (${region})`;
  const steps = outage.steps?.filter(({ due }) => listNextStages(outage).includes(due)) ?? [];
  return {
    broker,
    isDown: isDown(state),
    ...(standby && { standby: standby.broker }),
    situation: `Broker ${name} ${stateTexts[state]}. ${describeStandby(outage)}`,
    ...advise(outage),
    ...(steps.length > 0 && { steps: markReturn(steps, isWorking(state)) }),
  };
}

/** A step appears before it is due, and `promote --end` prints those that follow the end. */
function listNextStages({ broker, state, standby }: Outage): OutageStep["due"][] {
  if (!standby || isDown(standby.state)) return [];
  const { promotion, job } = standby;
  if (job && isRunning(job)) return ["before-promotion", "on-return"];
  if (promotion?.from !== broker) return ["before-promotion"];
  const later = promotion.planned ? [] : (["after-promotion", "on-return"] as const);
  const mustPromoteAgain = isDown(state) && (promotion.planned || promotion.acknowledged);
  return mustPromoteAgain ? ["before-promotion", ...later] : [...later];
}

function describeStandby({ broker: primary, standby, demoted = [] }: Outage): string {
  if (!standby && demoted.length > 0)
    return (
      `It has no standby. It has taken over from ${demoted.join(" and ")}, where no protected ` +
      `message is delivered until ${primary} returns.`
    );
  if (!standby) return "It has no standby.";
  const { broker, state, promotion, job, lastHeardAt } = standby;
  if (promotion?.from === primary) return describeTakeover(promotion, standby);
  if (job && isRunning(job)) return `Broker ${broker} is taking over.`;
  if (!isWorking(state)) return `Its standby ${broker} ${stateTexts[state]}.`;
  const role = promotion
    ? "is still demoted, and delivers no protected message"
    : "has not taken over";
  return `Its standby ${broker} ${role}. ${describeLastHeard(broker, primary, lastHeardAt)}`;
}

function describeTakeover(promotion: PromotionStatus, { job, failover }: OutageStandby): string {
  const start = `Broker ${promotion.to} took over at ${formatUtc(promotion.startedAt)}`;
  if (promotion.planned) return `${start}, in a planned promotion.`;
  // The job of an earlier promotion says nothing about this one.
  if (!job || (!isRunning(job) && job.state?.epoch !== promotion.startedAt)) return `${start}.`;
  const how = failover?.hasPromoted ? "automatically" : "at an operator's request";
  return `${start}, ${how}. ${describeRecovery(promotion, job)}`;
}

function describeRecovery({ from, to }: PromotionStatus, job: JobRecord): string {
  const counts = omitTestDestinations([...job.destinations, ...(job.subscriptions ?? [])]);
  const { sent, total } = sumCounts(from, to, counts);
  if (isRunning(job)) return `It has recovered ${sent} of ${formatMessages(total)} so far.`;
  const leftOut = counts.reduce((sum, { beforeSince = 0 }) => sum + beforeSince, 0);
  const recovered = sent < total ? `${sent} of ${formatMessages(total)}` : formatMessages(sent);
  const rest = leftOut > 0 ? `, and left ${leftOut} without a receipt at ${from}` : "";
  return `It recovered ${recovered}${rest}.`;
}

function advise({ broker: primary, state, standby }: Outage): Advice {
  if (!standby || isDown(standby.state))
    return {
      next: `The messages at ${primary} wait until it returns.`,
      action: "Send new messages to a broker that works.",
    };
  if (standby.state === "unread")
    return {
      next: `That depends on ${standby.broker}, which was not read.`,
      action: `Read the status of ${standby.broker}.`,
      command: ["status", "--broker", standby.broker],
    };
  const { broker, promotion, job } = standby;
  if (job && isRunning(job))
    return {
      next: `Broker ${broker} finishes the recovery by itself.`,
      action: `Move your producers to ${broker}.`,
    };
  if (promotion?.from !== primary) return adviseOnPromotion(primary, standby, []);
  // A primary that has confirmed a promotion moves its own messages, which it cannot do while down.
  if (isDown(state) && (promotion.planned || promotion.acknowledged))
    return adviseOnPromotion(primary, standby, promotion.planned ? [] : toLimitFlags(job?.request));
  return adviseOnEnd(primary, isDown(state), standby);
}

/**
 * Says when the standby is promoted, or how to promote it. It names no command if the automatic
 * mode will act, because that mode never ends an operator's promotion.
 */
function adviseOnPromotion(
  primary: string,
  { broker, failover }: OutageStandby,
  limits: readonly string[],
): Advice {
  const move = `If the region has failed, move your producers to ${broker}.`;
  if (!promotesByItself(failover))
    return {
      next: `The messages at ${primary} wait until it returns, or until you promote ${broker}.`,
      action: `${move} Then count the messages, and recover them without --dry-run.`,
      command: ["promote", "--from", primary, "--to", broker, ...limits, "--dry-run"],
    };
  const when =
    failover.next?.action === "promote"
      ? `at ${formatUtc(failover.next.at)}, if ${primary} stays down`
      : `once its own checks find ${primary} down`;
  return {
    next: `Broker ${broker} recovers the messages of ${primary} automatically ${when}.`,
    action: `${move} You need not promote it.`,
  };
}

function adviseOnEnd(
  primary: string,
  isDown: boolean,
  { broker, failover, merging = [], isMovingHomes }: OutageStandby,
): Advice {
  const wait = failover?.waitingFor ? ` The end waits for ${failover.waitingFor}.` : "";
  const stay = isDown ? `Move your producers to ${broker}.` : `Keep your producers at ${broker}.`;
  const automaticEnd = describeAutomaticEnd(primary, failover);
  if (automaticEnd !== undefined)
    return {
      next: `Broker ${broker} hands back by itself ${automaticEnd}.${wait}`,
      action: `${stay} Move them back after the hand-back.`,
    };
  if (wait && failover?.hasEndFailed)
    return {
      next: `Broker ${broker} keeps trying to hand back.${wait}`,
      action: `${stay} Find out what holds up the end.`,
      command: ["doctor"],
    };
  const command = ["promote", "--end", "--from", primary, "--to", broker];
  const awaited = isMovingHomes
    ? `the homes of FIFO queues to move to ${primary}`
    : merging.length > 0 && `${primary} to hand over ${formatNames(merging)}`;
  if (awaited && !isDown)
    return {
      next: `An end has begun, and waits for ${awaited}.`,
      action: `${stay} If its command has stopped, repeat it.`,
      command,
    };
  // The first waits of an operator's end leave no record.
  return {
    next: `Broker ${broker} delivers the protected messages of ${primary} until you end the promotion.`,
    action: isDown
      ? `${stay} End the promotion when ${primary} returns.`
      : "Unless an end is already running, end the promotion when you are ready.",
    command,
  };
}

/** Says when the `RegionFailover` ends the promotion. Returns nothing if an operator must end it. */
function describeAutomaticEnd(
  primary: string,
  failover: OutageStandby["failover"],
): string | undefined {
  if (!failover || failover.error !== undefined) return undefined;
  const { next, ending, verdict, hasPromoted, endAfterMs } = failover;
  if (next?.action === "end") return `at ${formatUtc(next.at)}`;
  if (ending) return verdict === "down" ? `when ${primary} returns` : "now";
  if (!promotesByItself(failover) || !hasPromoted || endAfterMs === undefined) return undefined;
  return `once ${primary} has worked for ${formatDuration(endAfterMs)}`;
}

function formatMessages(count: number): string {
  return count === 1 ? "1 message" : `${count} messages`;
}
