// Each rule must notice its fault in an otherwise correct history.
import { expect, test } from "vitest";
import { checkHistory } from "./check.ts";
import {
  createHistory,
  type History,
  type IssuedCommand,
  type Message,
  type Run,
} from "./history.ts";
import { withDefaults } from "./plan.ts";

/** `us` is lost from 100 to 700. `eu` is promoted at 450, and hands back at 1,200. */
function createFailover(): History {
  const history = createHistory(withDefaults({}));
  history.faults.push({ kind: "outage", broker: "us", mode: "hang", from: 100, to: 700 });
  history.decisions.push({ at: 450, broker: "eu", kind: "promoted" });
  history.decisions.push({ at: 1_200, broker: "eu", kind: "ended" });
  history.states.promoted.eu.push({ from: 450, to: 1_200 });
  history.states.demoted.us.push({ from: 705, to: 1_200 });
  history.states.alarm.eu.push({ from: 270, to: 1_600 });
  history.endedAt = 3_000;
  add(history, [["eu", 460, "promoted"]]);
  return history;
}

function add(
  { messages }: History,
  runs: [Run["broker"], number, (string | undefined)?][],
  details: Partial<Message> = {},
): void {
  const body = `message ${messages.size}`;
  messages.set(body, {
    ...{ body, flow: "orders", broker: "us", sentAt: 50, dueAt: 50 },
    ...{ failures: 0, outcome: "protected", buriedAt: {}, ...details },
    runs: runs.map(([broker, at, recovery]) => ({
      broker,
      at,
      endsAt: at,
      recovery,
      position: at,
      hasThrown: false,
    })),
  });
}

function failStandby({ faults }: History, from: number, to: number): void {
  faults.push({ kind: "outage", broker: "eu", service: "dynamodb", mode: "error", from, to });
}

/** `us` queues a FIFO message just before it confirms, and a later one overtakes it. */
function overtakeAfterConfirmation(history: History, at = 900): void {
  history.decisions[0] = { at: 450, broker: "eu", kind: "promoted", confirmedAt: 705 };
  add(history, [["eu", 1_000, "late"]], { groupId: "a", sentAt: 703, dueAt: 703 });
  add(history, [["eu", at]], { groupId: "a", sentAt: 720, dueAt: 720 });
}

/** The demoted `us` accepts a message that falls due after the end, and both regions deliver it. */
function repeatScheduled(history: History): void {
  const runs: Parameters<typeof add>[1] = [
    ["us", 1_300],
    ["eu", 1_301, "late"],
  ];
  add(history, runs, { sentAt: 800, dueAt: 1_300 });
}

const withoutCopy = { outcome: "unprotected", sentAt: 95, dueAt: 95 } as const;
const afterwards = { sentAt: 2_000, dueAt: 2_000 };
const cases: [string, string[], (history: History) => unknown][] = [
  ["a correct failover", [], () => {}],
  ["a failed send that never arrives", [], (h) => add(h, [], { outcome: "failed" })],
  ["an accepted message that never arrives", ["loss", "delay"], (h) => add(h, [], afterwards)],
  ["a healthy dead letter", ["dead letter"], (h) => h.deadLetters.push("message 0")],
  ["an early message", ["delay"], (h) => add(h, [["us", 1_990]], afterwards)],
  ["a stranded message", ["delay"], (h) => add(h, [["us", 1_400]], withoutCopy)],
  ["a slow recovery", ["time bound"], (h) => add(h, [["eu", 590, "promoted"]])],
  ["an overtaken message of a returning home", ["order"], overtakeAfterConfirmation],
  [
    "an overtaken message, if the standby fails while it catches up",
    [],
    (h) => [overtakeAfterConfirmation(h), failStandby(h, 790, 850)],
  ],
  [
    "an overtaken message, before the standby fails",
    ["order"],
    (h) => [overtakeAfterConfirmation(h, 750), failStandby(h, 790, 850)],
  ],
  [
    "an overtaken message, if the standby notices its outage while it catches up",
    ["order"],
    (h) => [overtakeAfterConfirmation(h), failStandby(h, 740, 880)],
  ],
  [
    "a scheduled message that both regions deliver, after the standby's outage",
    ["repeat"],
    (h) => [repeatScheduled(h), failStandby(h, 790, 850)],
  ],
  [
    "a dead letter that the standby lacks",
    ["time bound"],
    (h) => add(h, [["us", 50]], { buriedAt: { us: 51, eu: 710 } }),
  ],
  [
    "a dead letter that the standby has recovered",
    [],
    (h) => add(h, [["us", 50]], { buriedAt: { us: 51, eu: 460 } }),
  ],
  [
    "a repeat of a running handler",
    [],
    (h) =>
      add(h, [
        ["us", 99],
        ["eu", 460, "promoted"],
      ]),
  ],
  [
    "a repeat after a receipt",
    ["repeat"],
    (h) =>
      add(h, [
        ["us", 60],
        ["eu", 460, "promoted"],
      ]),
  ],
  [
    "a repeat at the old primary",
    ["repeat"],
    (h) =>
      add(h, [
        ["eu", 460, "promoted"],
        ["us", 800],
      ]),
  ],
  [
    "an overtaken FIFO message",
    ["order"],
    (h) => [470, 460].map((at) => add(h, [["eu", at, "promoted"]], { groupId: "a" })),
  ],
  [
    "an overtaken FIFO message that has a copy, and is marked late",
    ["order"],
    (h) => [470, 460].map((at) => add(h, [["eu", at, "late"]], { groupId: "a" })),
  ],
  [
    "an overtaken FIFO message that has no copy, and is marked late",
    [],
    (h) => [800, 790].map((at) => add(h, [["eu", at, "late"]], { groupId: "a", ...withoutCopy })),
  ],
  [
    "a FIFO message that only the primary's return delivers",
    ["time bound"],
    (h) => add(h, [["eu", 710, "late"]], { groupId: "a" }),
  ],
  [
    "a late copy that only the primary's return delivers",
    ["time bound"],
    (h) => add(h, [["eu", 710, "late"]], { sentAt: 500, dueAt: 500 }),
  ],
  [
    "two repeats of a running handler",
    ["repeat"],
    (h) =>
      add(h, [
        ["us", 99],
        ["eu", 460, "promoted"],
        ["eu", 470, "promoted"],
      ]),
  ],
  [
    "a promotion of a broker whose primary works",
    ["promotion"],
    (h) => h.decisions.push({ at: 2_000, broker: "us", kind: "promoted" }),
  ],
  [
    "a promotion of an isolated standby",
    ["promotion"],
    (h) => h.faults.push({ kind: "isolation", broker: "eu", from: 100, to: 700 }),
  ],
  [
    "an automatic end of a person's promotion",
    ["end"],
    (h) => h.commands.push({ kind: "promote", broker: "eu", from: 500, to: 510, outcome: "done" }),
  ],
  [
    "an alarm that goes off during the promotion",
    ["alarm on"],
    (h) => h.states.alarm.eu.splice(0, 1, { from: 270, to: 600 }),
  ],
  ["an alarm at a standby", ["alarm off"], (h) => h.states.alarm.us.push({ from: 900, to: 990 })],
  [
    "a lasting demotion",
    ["normal"],
    (h) => h.states.demoted.us.push({ from: 2_000, to: Infinity }),
  ],
  ["an error in status", ["normal"], (h) => h.errors.push("Link us -> eu is down.")],
];

/** The standby's SQS is down from -450 until `to`, and the primary is lost at 100. */
function failStandbyFirst(to: number): History {
  const history = createFailover();
  history.faults.push({
    kind: "outage",
    broker: "eu",
    service: "sqs",
    mode: "error",
    from: -450,
    to,
  });
  return history;
}

test.for([
  ["permits a repeat if its receipt is still pending", -400, 0, false],
  ["permits no repeat once both regions have worked for two minutes", -400, -30, true],
  ["permits no repeat of a receipt that its queue has accepted", -520, 0, true],
] as const)("a standby's outage %s", ([, ranAt, to, isBroken]) => {
  const history = failStandbyFirst(to);
  add(history, [
    ["us", ranAt],
    ["eu", 460, "promoted"],
  ]);
  expect(checkHistory(history).some(({ rule }) => rule === "repeat")).toBe(isBroken);
});

test.for([
  ["can stay at the primary while its copy is pending", 0, false],
  ["is recovered once both regions have worked for two minutes", -30, true],
] as const)("an unprotected message %s", ([, to, isBroken]) => {
  const history = failStandbyFirst(to);
  add(history, [["eu", 710, "late"]], { outcome: "unprotected", sentAt: -400, dueAt: -400 });
  expect(checkHistory(history).some(({ rule }) => rule === "time bound")).toBe(isBroken);
});

test.for([
  ["may wait for a slow handler that has started in time", 575, 595, false],
  ["may not wait beyond that handler", 575, 600, true],
  ["may not wait for a handler that has finished in time", 555, 590, true],
] as const)("a recovered message %s", ([, startedAt, ranAt, isBroken]) => {
  const history = createFailover();
  add(history, [["eu", startedAt, "promoted"]]);
  Object.assign(history.messages.get("message 1")?.runs[0] ?? {}, { endsAt: startedAt + 20 });
  add(history, [["eu", ranAt, "promoted"]]);
  expect(checkHistory(history).some(({ rule }) => rule === "time bound")).toBe(isBroken);
});

test.for([
  ["can repeat an event if its region fails again before the end", 1_100, true, false],
  ["repeats none if it moves without a failure", 1_100, false, true],
  ["repeats none after the end", 1_900, true, true],
] as const)("a durable subscriber %s", ([, repeatedAt, failsAgain, isBroken]) => {
  const history = createFailover();
  if (failsAgain)
    history.faults.push({ kind: "outage", broker: "us", mode: "error", from: 900, to: 1_200 });
  const runs: Parameters<typeof add>[1] = [
    ["us", 800],
    ["eu", repeatedAt],
  ];
  add(history, runs, { flow: "reports", sentAt: 800, dueAt: 800 });
  expect(checkHistory(history).some(({ rule }) => rule === "repeat")).toBe(isBroken);
});

test.for([
  ["can repeat if it waits while both brokers are promoted", 500, "late", false],
  ["does not repeat if it is sent afterwards", 610, "late", true],
  ["does not repeat without a recovery", 500, undefined, true],
] as const)(
  "a message at the broker whose promotion stays %s",
  ([, sentAt, recovery, isBroken]) => {
    const history = createFailover();
    history.states.promoted.us.push({ from: 50, to: 600 });
    const runs: Parameters<typeof add>[1] = [
      ["eu", 620],
      ["eu", 640, recovery],
    ];
    add(history, runs, { broker: "eu", sentAt, dueAt: sentAt });
    expect(checkHistory(history).some(({ rule }) => rule === "repeat")).toBe(isBroken);
  },
);

test.for([
  ["can repeat an event after that end", [1_000], true, false],
  ["repeats none if the end begins later", [1_060], true, true],
  ["repeats none if the end is attempted again", [1_000, 1_150], true, true],
  ["repeats none if nothing has failed", [1_000], false, true],
] as const)("a subscriber that moves during an end %s", ([, starts, hasFailed, isBroken]) => {
  const history = createFailover();
  if (hasFailed)
    history.faults.push({ kind: "outage", broker: "us", mode: "error", from: 1_049, to: 1_100 });
  history.subscribed.eu.push({ from: 1_050, to: 1_200 });
  history.endAttempts.eu.push(...starts.map((from) => ({ from, to: from + 100 })));
  const runs: Parameters<typeof add>[1] = [
    ["eu", 1_120],
    ["us", 1_300],
  ];
  add(history, runs, { flow: "reports", sentAt: 1_120, dueAt: 1_120 });
  expect(checkHistory(history).some(({ rule }) => rule === "repeat")).toBe(isBroken);
});

test.for([
  ["can repeat an event from between its runs", 1_500, true, false],
  ["repeats none from before its first run", 1_290, true, true],
  ["repeats none from after the second's first minute", 1_670, true, true],
  ["repeats none if its first run has succeeded", 1_500, false, true],
] as const)("a move that is run again %s", ([, sentAt, hasFailed, isBroken]) => {
  const history = createFailover();
  history.moves.push({ from: 1_300, to: 1_400, ...(hasFailed && { hasFailed }) });
  history.moves.push({ from: 1_600, to: 1_800 });
  const runs: Parameters<typeof add>[1] = [
    ["us", 1_801],
    ["us", 1_802],
  ];
  add(history, runs, { flow: "reports", sentAt, dueAt: sentAt });
  expect(checkHistory(history).some(({ rule }) => rule === "repeat")).toBe(isBroken);
});

test.for([
  ["permit a repeat of a message that one recovers meanwhile", 460, "promoted", false],
  ["permit no repeat of a message that it has not recovered", 460, undefined, true],
  ["permit no repeat of a later recovery", 900, "late", true],
] as const)("two brokers that are both promoted %s", ([, ranAt, recovery, isBroken]) => {
  const history = createFailover();
  history.states.promoted.us.push({ from: 455, to: 705 });
  add(history, [
    ["eu", ranAt, recovery],
    ["us", 1_300],
  ]);
  expect(checkHistory(history).some(({ rule }) => rule === "repeat")).toBe(isBroken);
});

test.for([
  ["permits a repeat of a FIFO message that the last pass has recovered", 455, "a", false],
  ["permits no repeat of a later FIFO message", 490, "a", true],
  ["permits no repeat of a standard message", 455, undefined, true],
] as const)("a reversal soon after a confirmation %s", ([, sentAt, groupId, isBroken]) => {
  const history = createFailover();
  history.decisions.splice(
    0,
    Infinity,
    { at: 450, broker: "eu", kind: "promoted", confirmedAt: 451 },
    { at: 520, broker: "us", kind: "promoted", confirmedAt: 521 },
  );
  const runs: Parameters<typeof add>[1] = [
    ["eu", 500, "late"],
    ["us", 600],
  ];
  add(history, runs, { sentAt, dueAt: sentAt, ...(groupId && { groupId }) });
  expect(checkHistory(history).some(({ rule }) => rule === "repeat")).toBe(isBroken);
});

test("a second promotion does not undo the repeat that a pending receipt has caused", () => {
  const history = createFailover();
  history.decisions.splice(1, 0, { at: 650, broker: "eu", kind: "promoted" });
  history.faults.splice(0, 1, { kind: "partition", from: 10, to: 460 });
  add(history, [
    ["us", 50],
    ["eu", 660, "promoted"],
  ]);
  expect(checkHistory(history).map(({ rule }) => rule)).not.toContain("repeat");
});

test.for([
  ["permits no repeat of finished work", 454, 440, true],
  ["permits a repeat of a running handler", 454, 450, false],
  ["permits a repeat of the last 30 seconds, if it is late", 456, 440, false],
  ["permits no earlier repeat, if it is late", 456, 410, true],
] as const)("a primary's confirmation %s", ([, confirmedAt, ranAt, isBroken]) => {
  const history = createFailover();
  history.faults.splice(0, 1);
  history.decisions.splice(0, 1, { at: 450, broker: "eu", kind: "promoted", confirmedAt });
  add(history, [
    ["us", ranAt],
    ["eu", 460, "promoted"],
  ]);
  expect(checkHistory(history).some(({ rule }) => rule === "repeat")).toBe(isBroken);
});

test.for([
  ["permits the end of the promotion in force", 1_000, false],
  ["permits no end of a later promotion", 20, true],
] as const)("a person's end %s", ([, from, isBroken]) => {
  const history = { ...createFailover(), deployment: withDefaults({ endAfter: "never" }) };
  history.commands.push({ kind: "end", broker: "eu", from, to: from + 1, outcome: "continues" });
  expect(checkHistory(history).some(({ rule }) => rule === "end")).toBe(isBroken);
});

test.for([
  ["a worker in the other region", true, false],
  ["no consumer in its own region", false, true],
] as const)("a partition permits a redelivery to %s", ([, isRemote, isBroken]) => {
  const history = createFailover();
  history.faults.push({ kind: "partition", from: 2_000, to: 2_020 });
  add(
    history,
    [
      ["us", 2_000],
      ["us", 2_030],
    ],
    afterwards,
  );
  Object.assign(history.messages.get("message 1")?.runs[0] ?? {}, { isRemote });
  expect(checkHistory(history).some(({ rule }) => rule === "repeat")).toBe(isBroken);
});

test.for([
  ["a resend and a redelivery of a message that has just been sent", 100, false],
  ["only a redelivery of an earlier one", 95, true],
] as const)("the loss of a region permits %s", ([, ranAt, isBroken]) => {
  const history = createFailover();
  add(history, [
    ["us", ranAt],
    ["us", 1_300],
    ["us", 1_310],
  ]);
  expect(checkHistory(history).some(({ rule }) => rule === "repeat")).toBe(isBroken);
});

test("a FIFO copy that meets the standby's outage keeps its place", () => {
  const history = createFailover();
  history.faults.push({ kind: "outage", broker: "eu", mode: "error", from: 40, to: 400 });
  for (const at of [470, 460]) add(history, [["eu", at, "promoted"]], { groupId: "a" });
  expect(checkHistory(history).map(({ rule }) => rule)).toContain("order");
});

test.for([
  ["repeats a message that the broker took before it knew of its demotion", 600, false],
  ["repeats no message that it took afterwards", 480, true],
] as const)("a quick reversal %s", ([, confirmedAt, isBroken]) => {
  const history = createFailover();
  history.decisions.splice(0, 1, { at: 450, broker: "eu", kind: "promoted", confirmedAt });
  history.decisions.push({ at: 750, broker: "us", kind: "promoted" });
  add(
    history,
    [
      ["eu", 560, "late"],
      ["us", 760],
    ],
    { sentAt: 500, dueAt: 500 },
  );
  expect(checkHistory(history).some(({ rule }) => rule === "repeat")).toBe(isBroken);
});

const overtaken = { outcome: "unprotected", ranAt: 900, laterIn: "eu", laterAt: 460 } as const;

test.for([
  ["can lose its place in a partition if it has no copy", {}, false],
  ["keeps its place if it has a copy", { outcome: "protected" }, true],
  ["keeps its place after the partition", { ranAt: 1_100 }, true],
  ["keeps its place before the promotion", { laterAt: 440 }, true],
  ["keeps its place among the runs of that region", { laterIn: "us" }, true],
] as const)("a FIFO message at an old primary %s", ([, change, isBroken]) => {
  const { outcome, ranAt, laterIn, laterAt } = { ...overtaken, ...change };
  const history = createFailover();
  history.faults.splice(0, 1, { kind: "partition", from: 100, to: 1_000 });
  add(history, [["us", ranAt]], { groupId: "a", ...withoutCopy, outcome });
  add(history, [[laterIn, laterAt, "promoted"]], { groupId: "a" });
  expect(checkHistory(history).some(({ rule }) => rule === "order")).toBe(isBroken);
});

test("a FIFO message keeps its place among one region's runs after promotions in both directions", () => {
  const history = createFailover();
  history.decisions.push({ at: 750, broker: "us", kind: "promoted" });
  history.states.promoted.us.push({ from: 750, to: 1_000 });
  add(history, [["us", 800]], { groupId: "a", outcome: "unprotected" });
  add(history, [["us", 790]], { groupId: "a" });
  expect(checkHistory(history).map(({ rule }) => rule)).toContain("order");
});

test.for(cases)("%s breaks the rules %j", ([, rules, change]) => {
  const history = createFailover();
  change(history);
  expect(checkHistory(history).map(({ rule }) => rule)).toEqual(rules);
});

test.for([
  ["a new FIFO message may wait two minutes longer", { groupId: "a", sentAt: 200 }, 699, false],
  ["a new FIFO message may wait no longer", { groupId: "a", sentAt: 200 }, 701, true],
  ["an earlier FIFO message gets no more time", { groupId: "a" }, 581, true],
  ["a new standard message gets no more time", { sentAt: 200 }, 581, true],
] as const)("%s", ([, details, ranAt, isBroken]) => {
  const history = createFailover();
  Object.assign(history.faults[0] ?? {}, { to: 900 });
  add(history, [["eu", ranAt, "promoted"]], details);
  expect(checkHistory(history).some(({ rule }) => rule === "time bound")).toBe(isBroken);
});

test.for([
  ["must still run", [], ["loss"]],
  ["runs once at the standby", [["eu", 460, "promoted"]], []],
  [
    "may not run again at the old primary after the end",
    [
      ["eu", 460, "promoted"],
      ["us", 1_500],
    ],
    ["repeat"],
  ],
] satisfies [string, Parameters<typeof add>[1], string[]][])(
  "a postponed message %s",
  ([, runs, rules]) => {
    const history = createFailover();
    add(history, [["us", 50], ...runs], { postponedUntil: 1_500 });
    Object.assign(history.messages.get("message 1")?.runs[0] ?? {}, { hasPostponed: true });
    expect(checkHistory(history).map(({ rule }) => rule)).toEqual(rules);
  },
);

function requestEnd({ commands }: History, details: Partial<IssuedCommand> = {}): void {
  const command = { kind: "end", broker: "eu", via: "cli", from: 800, to: 900, ...details };
  commands.push({ outcome: "done", ...command } as IssuedCommand);
}

function followPromotion({ subscribed }: History): void {
  subscribed.us.push({ from: 0, to: 450 });
  subscribed.eu.push({ from: 450, to: Infinity });
}

function interruptEnd(history: History): void {
  history.faults.push({ kind: "kill", broker: "eu", from: 1_300, to: 1_320 });
  history.endAttempts.eu.push({ from: 1_100, to: 2_000 });
}

function isEndSlow(history: History, endedAt: number): boolean {
  history.states.promoted.eu.splice(0, 1, { from: 450, to: endedAt });
  history.endedAt = 10_000;
  return checkHistory(history).some(({ rule }) => rule === "end time");
}

// The automatic end is due at 1,180. Five minutes and the FIFO waits are 1,080 seconds.
const endDeadlines: [string, number, (history: History) => unknown][] = [
  ["an automatic end", 2_260, () => {}],
  ["a command", 1_880, (h) => requestEnd(h)],
  ["a command before the repair", 1_780, (h) => requestEnd(h, { from: 500 })],
  ["a command that is refused without a fault", 1_880, (h) => requestEnd(h, { outcome: "failed" })],
  [
    "the automatic end after a command that a fault has failed",
    2_260,
    (h) => requestEnd(h, { from: 500, outcome: "failed" }),
  ],
  [
    "a command after a person's promotion",
    6_080,
    (h) => [
      requestEnd(h),
      requestEnd(h, { kind: "promote", from: 850 }),
      requestEnd(h, { from: 5_000, to: 5_100 }),
    ],
  ],
  [
    "an automatic end after a suspension",
    3_560,
    (h) => [
      h.commands.push({ kind: "suspend", broker: "eu", from: 500, to: 500, outcome: "done" }),
      h.commands.push({ kind: "resume", broker: "eu", from: 2_000, to: 2_000, outcome: "done" }),
    ],
  ],
  ["an automatic end after a later outage", 3_060, (h) => failStandby(h, 900, 1_500)],
  ["an automatic end that a fault has interrupted", 3_480, interruptEnd],
  ["a command beside an interrupted automatic end", 2_400, (h) => [interruptEnd(h), requestEnd(h)]],
  ["an automatic end with a durable subscriber", 5_860, followPromotion],
  ["a command with a durable subscriber", 3_380, (h) => [followPromotion(h), requestEnd(h)]],
  [
    "an end with a durable subscriber that has stayed",
    2_260,
    (h) => h.subscribed.us.push({ from: 0, to: Infinity }),
  ],
  ["an end with a standard producer at us", 2_260, (h) => add(h, [], { sentAt: 2_000 })],
  ["an end with a FIFO producer at us", 3_080, (h) => add(h, [], { groupId: "a", sentAt: 2_000 })],
  [
    "an end with a FIFO producer that never leaves us",
    4_180,
    (h) => [2_000, 4_000].map((sentAt) => add(h, [], { groupId: "a", sentAt })),
  ],
  [
    "an end with a FIFO producer at eu",
    2_260,
    (h) => add(h, [], { groupId: "a", broker: "eu", sentAt: 2_000 }),
  ],
  [
    "an end behind a FIFO poison message",
    2_580,
    (h) => add(h, [["eu", 1_500]], { groupId: "a", broker: "eu", failures: Infinity }),
  ],
];

test.for(endDeadlines)("%s has until second %i", ([, deadline, change]) => {
  const history = createFailover();
  change(history);
  expect([isEndSlow(history, deadline), isEndSlow(history, deadline + 1)]).toEqual([false, true]);
});

test("an end that never finishes is too slow, unless nobody has asked for it", () => {
  const manual = { ...createFailover(), deployment: withDefaults({ endAfter: "never" }) };
  expect(isEndSlow(createFailover(), Infinity)).toBe(true);
  expect(isEndSlow(manual, Infinity)).toBe(false);
});

test.for([
  [2_180, false],
  [2_181, true],
] as const)("a command that passes on FIFO messages until %i is too slow: %s", ([to, isSlow]) => {
  const history = createFailover();
  requestEnd(history, { to });
  expect(isEndSlow(history, 1_200)).toBe(isSlow);
});
