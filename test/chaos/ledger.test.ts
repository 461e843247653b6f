import { describe, expect, test } from "vitest";
import { type Cell, createBody, findCells } from "./cells.ts";
import { findViolations } from "./invariants.ts";
import { createLedger, hasReordering } from "./ledger.ts";
import { trackRecipients } from "./recipients.ts";
import type { Window } from "./windows.ts";

interface Scenario {
  readonly cell?: Cell;
  readonly arrivals: number;
  readonly opened?: readonly Window[];
  readonly isLeft?: boolean;
}

/** Returns the invariants violated by a message that was sent once. */
function listViolated({
  cell = "queue.audited",
  arrivals,
  opened = [],
  isLeft = false,
}: Scenario): readonly string[] {
  const [ledger, body] = [createLedger(), createBody(cell, 0)];
  ledger.sent(body, ["somebody"]);
  for (const window of opened) ledger.opened(window, [body]);
  for (let n = 0; n < arrivals; n += 1) ledger.received("somebody", body);
  const tallies = ledger.check(isLeft ? [body] : []);
  return findViolations({
    kind: "network",
    seed: 1,
    tallies,
    faultCounts: new Map(),
    exhausted: [],
  }).map(({ invariant }) => invariant);
}

const [lost, duplicated, onFifo, behindOnce, atMostOnce, stuck] = [
  "no message is lost except in AT_MOST_ONCE",
  "duplicates occur only in a documented window",
  "a FIFO target gets no duplicate within five minutes",
  "a consumer that uses once gets no duplicate",
  "AT_MOST_ONCE delivers no duplicate",
  "no message stays queued while a connected consumer could receive it",
];

describe("the ledger", () => {
  test.for<Scenario & { readonly rule: string; readonly violations: readonly string[] }>([
    { rule: "accepts a single delivery", arrivals: 1, violations: [] },
    { rule: "reports a lost message", arrivals: 0, violations: [lost] },
    {
      rule: "accepts a lost message in AT_MOST_ONCE",
      cell: "bridge-queue.AT_MOST_ONCE",
      arrivals: 0,
      violations: [],
    },
    { rule: "reports a duplicate", arrivals: 2, violations: [duplicated] },
    {
      rule: "accepts one duplicate for one open window",
      arrivals: 2,
      opened: ["accepted-unsettled"],
      violations: [],
    },
    {
      rule: "reports two duplicates for one open window",
      arrivals: 3,
      opened: ["accepted-unsettled"],
      violations: [duplicated],
    },
    {
      rule: "reports a duplicate with once, despite a redelivery window",
      cell: "once.audited",
      arrivals: 2,
      opened: ["delivered-again"],
      violations: [behindOnce],
    },
    {
      rule: "reports a duplicate for a consumer without once",
      cell: "queue.audited",
      arrivals: 2,
      violations: [duplicated],
    },
    {
      rule: "accepts a duplicate with once if the producer resent the message",
      cell: "once.audited",
      arrivals: 2,
      opened: ["producer-sent-again"],
      violations: [],
    },
    {
      rule: "reports a duplicate with once on an unaudited path",
      cell: "once.unaudited",
      arrivals: 2,
      violations: [behindOnce],
    },
    {
      rule: "reports an unaudited duplicate that no fault explains",
      cell: "queue.unaudited",
      arrivals: 2,
      violations: [duplicated],
    },
    {
      rule: "accepts an unaudited duplicate that a fault explains",
      cell: "queue.unaudited",
      arrivals: 2,
      opened: ["not-audited"],
      violations: [],
    },
    {
      rule: "reports more unaudited duplicates than faults explain",
      cell: "queue.unaudited",
      arrivals: 3,
      opened: ["not-audited"],
      violations: [duplicated],
    },
    {
      rule: "reports an unaudited FIFO duplicate that no fault explains",
      cell: "fifo-queue.unaudited",
      arrivals: 2,
      violations: [onFifo],
    },
    {
      rule: "accepts an unaudited FIFO duplicate that a fault explains",
      cell: "fifo-queue.unaudited",
      arrivals: 2,
      opened: ["not-audited"],
      violations: [],
    },
    {
      rule: "reports a duplicate in AT_MOST_ONCE, despite an open window",
      cell: "bridge-topic.AT_MOST_ONCE",
      arrivals: 2,
      opened: ["bridge-unsettled"],
      violations: [atMostOnce],
    },
    { rule: "reports a copy left in a queue", arrivals: 1, isLeft: true, violations: [stuck] },
  ])("$rule", ({ violations, ...scenario }) => {
    expect(listViolated(scenario)).toEqual(violations);
  });
});

test("a window for one consumer permits no duplicate for another", () => {
  const [ledger, body] = [createLedger(), createBody("composite.audited", 0)];
  ledger.sent(body, ["x", "y"]);
  ledger.opened("accepted-unsettled", [body], "x");
  for (const reader of ["x", "x", "y", "y"]) ledger.received(reader, body);
  expect(ledger.check([]).get("composite.audited")).toMatchObject({
    duplicated: [body],
    excused: { "accepted-unsettled": 1 },
  });
});

test.for<{ rule: string; window: Window; violations: readonly string[] }>([
  {
    rule: "a receiver with its own audit may get no duplicate, even in DUPLICATES_OK",
    window: "bridge-unsettled",
    violations: [duplicated],
  },
  {
    rule: "a receiver with its own audit may get a duplicate that has a new id",
    window: "manual-redrive",
    violations: [],
  },
])("$rule", ({ window, violations }) => {
  const [ledger, body] = [createLedger(), createBody("bridge-queue.DUPLICATES_OK", 0)];
  ledger.audits("ingress");
  ledger.sent(body, ["ingress"]);
  ledger.opened(window, [body]);
  for (const reader of ["ingress", "ingress"]) ledger.received(reader, body);
  const result = {
    kind: "bridge",
    seed: 1,
    tallies: ledger.check([]),
    faultCounts: new Map(),
    exhausted: [],
  } as const;
  expect(findViolations(result).map(({ invariant }) => invariant)).toEqual(violations);
});

test.for([
  { rule: "the consumers it already reached", reached: ["x", "x"], by: ["x"] },
  { rule: "all consumers if a recipient is unknown", reached: ["x", undefined], by: [undefined] },
  { rule: "no consumer if it reached none", reached: [], by: [] },
])("a resent message is a duplicate for $rule", ({ reached, by }) => {
  const ledger = trackRecipients();
  for (const reader of reached) ledger.note(["m"], reader);
  expect(ledger.by("m")).toEqual(by);
});

test("a window for a broker permits duplicates only for that broker's consumers", () => {
  const [ledger, body] = [createLedger(), createBody("topic.audited", 0)];
  ledger.sent(body, ["x", "y"]);
  ledger.setBroker("x", "a");
  ledger.setBroker("y", "b");
  ledger.opened("accepted-unsettled", [body], "a");
  for (const reader of ["x", "x", "y", "y"]) ledger.received(reader, body);
  expect(ledger.check([]).get("topic.audited")).toMatchObject({
    duplicated: [body],
    excused: { "accepted-unsettled": 1 },
  });
});

describe("the order check for a FIFO group", () => {
  const inOrder = "messages of a group stay in order";
  test.for([
    {
      rule: "reports a message that overtakes an earlier one",
      arrivals: ["0", "2", "1"],
      violations: [inOrder],
    },
    { rule: "accepts messages in order", arrivals: ["0", "1", "2"], violations: [] },
    {
      rule: "accepts a permitted duplicate that arrives late",
      arrivals: ["0", "1", "2", "0"],
      opened: ["0"],
      violations: [],
    },
    { rule: "reports a gap only as a loss", arrivals: ["0", "2"], violations: [lost] },
    {
      rule: "reports a repeated message as a FIFO duplicate",
      arrivals: ["0", "1", "1", "2"],
      violations: ["a FIFO target gets no duplicate within five minutes"],
    },
    { rule: "ignores the order between groups", arrivals: ["3", "0", "1", "2"], violations: [] },
    {
      rule: "leaves a best-effort reordering to the ceiling",
      arrivals: ["0", "2", "1"],
      isPromised: false,
      violations: [],
    },
    {
      rule: "reports a loss and a duplicate where order is best effort",
      arrivals: ["2", "0", "0"],
      isPromised: false,
      violations: [lost, "a FIFO target gets no duplicate within five minutes"],
    },
  ])("$rule", ({ arrivals, opened = [], isPromised = true, violations }) => {
    const ledger = createLedger();
    const body = (n: string) => createBody("fifo-queue.audited", Number(n));
    for (const n of ["0", "1", "2"]) ledger.sent(body(n), ["somebody"], "g");
    if (arrivals.includes("3")) ledger.sent(body("3"), ["somebody"], "h");
    ledger.opened("accepted-unsettled", opened.map(body));
    for (const n of arrivals) ledger.received("somebody", body(n));
    const tallies = ledger.check([]);
    const result = {
      kind: "network",
      seed: 1,
      tallies,
      order: { scenario: "network", isPromised, isReordered: hasReordering(tallies) },
      faultCounts: new Map(),
      exhausted: [],
    } as const;
    expect(findViolations(result).map(({ invariant }) => invariant)).toEqual(violations);
  });
});

test("using up receives while waiting for a target violates an invariant", () => {
  const result = {
    kind: "bridge",
    seed: 1,
    tallies: new Map(),
    faultCounts: new Map(),
    exhausted: ["bridge-queue.AT_MOST_ONCE/1"],
  } as const;
  expect(findViolations(result)).toMatchObject([
    { invariant: "waiting for a target does not use up a message's receives" },
  ]);
});

test.for([
  { about: "queue.audited/3", cells: ["queue.audited"] },
  { about: "queue://composite.unaudited.x", cells: ["composite.unaudited"] },
  {
    about: "arn:aws:sqs:eu-west-1:000000000000:spanmq-test-a-q-direct-audited",
    cells: ["direct.audited"],
  },
  { about: "bridge-queue.DUPLICATES_OK/1", cells: ["bridge-queue.DUPLICATES_OK"] },
  {
    about: "spanmq-test-a-q-bridge_-queue-ONCE__AND__ONLY__ONCE-source",
    cells: ["bridge-queue.ONCE_AND_ONLY_ONCE"],
  },
  { about: "fifo-topic.audited/4", cells: ["fifo-topic.audited"] },
  {
    about: "arn:aws:sqs:eu-west-1:000000000000:spanmq-test-a-q-fifo_-queue-unaudited.fifo",
    cells: ["fifo-queue.unaudited"],
  },
  { about: "queue://something.else", cells: [] },
])("$about belongs to $cells", ({ about, cells }) => {
  expect(findCells({ about })).toEqual(cells);
});
