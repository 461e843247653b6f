// Checks the answers of `why` against what happens to one message.

import { expect, onTestFinished } from "vitest";
import type { FlowCause, FlowExplanation } from "../../../admin/index.ts";
import { countWaiting } from "../../../admin/status/totals.ts";
import { minuteMs } from "../../support/durations.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { countLagMs, type Incident, startIncident } from "./incident.ts";
import { type Failure, findBridge, getSource, type Scenario } from "./scenario.ts";

/** Covers the longest wait before a retry after an outage. */
const arrivalMs = 16 * minuteMs;
const maxFixes = 8;

/**
 * Sends a message, and then acts as an operator who follows each answer: runs its command, or ends
 * the outage that it names. Returns the answers, of which there are none if the send was rejected.
 */
export async function checkAnswers(scenario: Scenario): Promise<FlowExplanation[]> {
  const incident = await startIncident(scenario);
  const answers: FlowExplanation[] = [];
  const log: string[] = [JSON.stringify(scenario)];
  if (process.env.SPANMQ_TRACE)
    onTestFinished(() => void process.stderr.write(`${log.join("\n")}\n`));
  const check = (isTrue: unknown, rule: string): void => {
    if (!isTrue) expect.fail([`Broken rule: ${rule}`, ...log].join("\n"));
  };
  const [sent] = await Promise.allSettled([incident.send()]);
  if (sent.status === "rejected") return answers;

  let lastFix: { readonly command: string; readonly hasFailed: boolean } | undefined;
  for (let fixes = 0; ; fixes += 1) {
    check(fixes <= maxFixes, "the fixes end");
    const places = await waitForCounts(incident);
    const { destination, from } = scenario;
    const answer = await incident.admin.why({ destination, from });
    answers.push(answer);
    const causes = answer.routes.flatMap((route) => route.causes);
    const blockers = causes.filter(({ blocking }) => blocking);
    log.push(
      `The message is in ${places.map(({ queue }) => queue).join(", ") || "no queue"}. ${answer.summary}`,
      ...causes.map(
        (each) =>
          `  ${each.blocking ? "Cause" : "Note"} ${each.code} at ${each.broker}: ${each.message}`,
      ),
    );

    if (isHealthy(incident)) check(answer.flows, "a healthy network flows");
    for (const cause of blockers) check(isTrue(cause, incident), `the cause ${cause.code} is true`);
    if (!incident.hasArrived()) await checkPlaces(incident, answer, check);
    if (answer.flows) check(await waitForArrival(incident), "what flows arrives");
    if (incident.hasArrived()) return answers;

    // A command can fail in an outage. The answer must then put that outage first.
    const remaining = lastFix?.hasFailed ? blockers.slice(0, 1) : blockers;
    check(
      remaining.every(({ command }) => !lastFix || command?.join(" ") !== lastFix.command),
      "a fix leads to the next cause",
    );
    const command = blockers.find((cause) => incident.findChange(cause.command))?.command;
    const change = !lastFix?.hasFailed && incident.findChange(command);
    const outage = findNamedOutage(incident, blockers[0]);
    lastFix = undefined;
    if (change && command) {
      const [result] = await Promise.allSettled([change()]);
      lastFix = { command: command.join(" "), hasFailed: result.status === "rejected" };
      log.push(
        `The operator runs ${lastFix.command}: ${"reason" in result ? result.reason : "done"}`,
      );
    } else if (outage) {
      log.push(`The outage at ${outage} ends.`);
      incident.restore(outage);
      await sleep(2 * minuteMs);
    } else return answers;
    if (!(await replaceDiscarded(incident, log))) return answers;
  }
}

/**
 * A topic keeps no event for a subscriber that it does not know of, so the next answer is checked
 * against a new event. Returns false if that send is rejected.
 */
async function replaceDiscarded(incident: Incident, log: string[]): Promise<boolean> {
  const { scenario, locate, hasArrived, send } = incident;
  const isKept = getSource(scenario).startsWith("queue:") || locate().length > 0;
  if (isKept || hasArrived()) return true;
  log.push("The producer publishes again.");
  const [sent] = await Promise.allSettled([send()]);
  return sent.status === "fulfilled";
}

/** Waits until the message has stayed where it is for as long as SQS's counts lag. */
async function waitForCounts({ locate }: Incident): Promise<ReturnType<typeof locate>> {
  for (let rounds = 0; ; rounds += 1) {
    await sleep(2_000);
    const before = JSON.stringify(locate());
    await sleep(countLagMs);
    if (JSON.stringify(locate()) === before || rounds === 5) return locate();
  }
}

async function waitForArrival({ hasArrived }: Incident): Promise<boolean> {
  const deadline = Date.now() + arrivalMs;
  while (!hasArrived() && Date.now() < deadline) await sleep(5_000);
  return hasArrived();
}

async function checkPlaces(
  { admin, locate, scenario, state }: Incident,
  { routes, summary, unreachable }: FlowExplanation,
  check: (isTrue: unknown, rule: string) => void,
): Promise<void> {
  const places = locate();
  const status = await admin.status();
  const { total, isComplete } = countWaiting(status);
  const inbound = status.links.reduce((sum, link) => sum + (link.inbound ?? 0), 0);
  const waits = routes
    .flatMap(({ causes }) => causes)
    .filter(({ blocking, code }) => blocking || code === "handover" || code === "catching-up");
  const named = [...waits, ...unreachable].map(({ broker }) => broker);
  const isOriginUnread = unreachable.some(({ broker }) => broker === scenario.from);
  for (const { broker, queue } of places) {
    check(
      named.includes(broker) || isOriginUnread || summary.includes(`queue at ${broker} holds`),
      "the answer names the message's place",
    );
    const isUnread = !isComplete && [...state.failures.keys()].some((at) => at === broker);
    // An inbound queue's count can include a probe, which must not pass for the message.
    const probes = queue.includes("-in-") ? 0 : inbound;
    check(isUnread || total > probes, "the totals count a waiting message");
    const hasReached = places.length === 1 && /-[qs]-/.test(queue) && broker !== scenario.from;
    check(
      !hasReached || !summary.includes(`do not reach ${broker}`),
      "it does not deny the message's place",
    );
  }
}

function isHealthy({ scenario, state }: Incident): boolean {
  const { consumers, hasFailed, isPaused, isLinkStopped, isBridgePaused, isBridgeStopped } = state;
  const isHeld = isPaused || isLinkStopped || isBridgePaused || isBridgeStopped;
  const hasConsumer = consumers.size > 0 || findBridge(scenario) !== undefined;
  return hasConsumer && !isHeld && hasFailed.size === 0 && !scenario.promotion;
}

/** Whether the test has done what a blocking cause says. */
function isTrue({ code, broker, message }: FlowCause, { scenario, state }: Incident): boolean {
  const consumers = [...state.consumers, ...(findBridge(scenario) ? ["eu"] : [])];
  switch (code) {
    case "paused":
      return message.startsWith("Bridge") ? state.isBridgePaused : state.isPaused;
    case "link-stopped":
      return state.isLinkStopped;
    case "bridge-stopped":
      return state.isBridgeStopped;
    case "no-consumer":
      return message.startsWith("Every consumer") ? state.isPaused : consumers.length === 0;
    case "consumer-demoted":
      return state.isPromoted && consumers.every((at) => at === "us");
    case "demoted":
    case "held":
    case "handover":
      return state.isPromoted;
    case "broker-unreachable":
    case "lambda-unreachable":
    case "sns-unreachable":
      return state.failures.has(broker as Failure["at"]);
    case "broker-down":
    case "consumer-unknown":
    case "target-failing":
    case "subscription-failed":
      return state.hasFailed.has(broker);
    case "message-ttl":
      // Only a demoted broker adds a hop to a triangle's direct links.
      return scenario.network === "triangle" && state.isPromoted;
    case "link-failing":
    case "bridge-failing":
    case "route-pending":
      return state.hasFailed.size > 0;
    default:
      return false;
  }
}

/** An operator who reads of an outage waits for its end. */
function findNamedOutage({ state }: Incident, cause?: FlowCause): Failure["at"] | undefined {
  if (!cause) return undefined;
  const failed = [...state.failures.keys()];
  const isOutage = /down|unreachable|unknown|fail/.test(cause.code);
  return isOutage ? (failed.find((at) => at === cause.broker) ?? failed[0]) : undefined;
}
