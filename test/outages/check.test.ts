import { expect, it } from "vitest";
import { minuteMs, planRun } from "./cases.ts";
import { listViolations } from "./check.ts";
import { type Flow, flows, type Receiver } from "./flows.ts";
import { Ledger } from "./ledger.ts";

/** The minute of a send, and those at which the flow's first receiver handled the message. */
type History = readonly [sent: number, ...handled: number[]];

/** DynamoDB fails from minute 10 to minute 190. */
function check(destination: string, histories: readonly History[]): string[] {
  const flow = flows.find((each) => each.destination === destination) as Flow;
  const ledger = new Ledger();
  for (const [sent, ...handled] of histories)
    ledger.deliveries.push({
      message: { flow, label: destination, sentAt: sent * minuteMs, dueAt: sent * minuteMs },
      receiver: flow.receivers[0] as Receiver,
      handlings: handled.map((minute) => ({
        at: minute * minuteMs,
        broker: "us",
        position: minute,
      })),
    });
  const plan = planRun({ service: "dynamodb", minutes: 180, promotion: false }, 1);
  const timeline = { ...plan, failedAt: 10 * minuteMs, repairedAt: 190 * minuteMs };
  return listViolations(ledger, timeline).map((line) => line.replace(/:.*/, ""));
}

it.each<[string, string, History[], string]>([
  ["a loss", "queue://in", [[100]], "1 of 1 lost"],
  ["a local subscriber's loss after peerLease", "topic://out", [[100]], "1 of 1 lost"],
  ["a remote subscriber's loss only within peerLease", "topic://in", [[20], [100]], "1 of 2 lost"],
  [
    "a repeat unless the failure interrupted it",
    "queue://in",
    [
      [10, 10, 191],
      [20, 190, 191],
    ],
    "1 of 2 repeated",
  ],
  [
    "a recovery above two minutes",
    "queue://in",
    [
      [20, 192],
      [21, 192.1],
    ],
    "1 of 2 late",
  ],
  [
    "a reordered FIFO group",
    "queue://in.fifo",
    [
      [20, 191],
      [21, 190],
    ],
    "1 of 2 overtaken",
  ],
])("reports %s", (_, destination, histories, violation) => {
  expect(check(destination, histories)).toEqual([violation]);
});
