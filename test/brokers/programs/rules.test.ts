import { describe, expect, test } from "vitest";
import { generateProgram } from "./generate.ts";
import { Ledger } from "./ledger.ts";
import type { HistoryEvent, Mode, Settings } from "./program.ts";
import { findViolations, gatewayRules, jmsRules } from "./rules.ts";

const send = { type: "send", session: "s", destination: "queue.a", message: "m" } as const;
const deliver = (count = 1) => ({ type: "deliver", consumer: "r", message: "m", count }) as const;
const commit = { type: "commit", session: "s" } as const;
const rollback = { type: "rollback", session: "s" } as const;
const acknowledge = { type: "acknowledge", session: "s", consumer: "r", message: "m" } as const;
const browse = { type: "browse", session: "s", destination: "queue.a" } as const;
const cut = { type: "cut", connection: "c", delayMs: 0 } as const;
const deadLetter = { type: "deadLetter", message: "m" } as const;
const drain = { type: "drain" } as const;
const error = "JMSException";
/** Another consumer of the same session opens and closes. */
const visit = [
  { type: "openConsumer", session: "s", consumer: "other", destination: "queue.a" },
  { type: "closeConsumer", consumer: "other" },
] as const;

interface Setup extends Partial<Settings> {
  readonly mode?: Mode;
  readonly sendsAsync?: boolean;
  readonly usesFailover?: boolean;
}

/** Returns the rules that the events break, after one session and its consumer have opened. */
function check(setup: Setup, events: readonly HistoryEvent[], rules = jmsRules): string[] {
  const { mode = "auto", sendsAsync = false, usesFailover = false, ...settings } = setup;
  const opening: HistoryEvent[] = [
    { type: "connect", connection: "c", gateway: 0, prefetch: 10, sendsAsync, usesFailover },
    { type: "openSession", connection: "c", session: "s", mode },
    { type: "openConsumer", session: "s", consumer: "r", destination: "queue.a" },
  ];
  const history = [...opening, ...events].map((event, index) => ({
    endIndex: index + 1,
    ...event,
  }));
  const program = {
    seed: 0,
    client: "activemq-client",
    gatewayCount: 1,
    maxRedeliveries: 1,
    hasRedeliveryPolicy: false,
    hasAtomicCommits: false,
    destinations: ["queue.a"],
    ...settings,
  } as const;
  return findViolations(new Ledger(program, history), rules).map(({ rule }) => rule);
}

const transacted = { mode: "transacted" } as const;

describe("the rules", () => {
  test.for<[string, Setup, HistoryEvent[]]>([
    ["a delivered send", {}, [send, deliver()]],
    [
      "a redelivery after a rollback",
      transacted,
      [send, commit, deliver(), rollback, deliver(2), commit],
    ],
    [
      "a repeat after a cut",
      { mode: "client" },
      [send, deliver(), acknowledge, cut, deliver(2), acknowledge],
    ],
    [
      "a message that was prefetched before a failover",
      { ...transacted, usesFailover: true },
      [send, commit, deliver(), commit, cut, deliver(), commit],
    ],
    ["a rolled-back send that never arrives", transacted, [send, rollback]],
    ["a commit in doubt whose send never arrives", transacted, [send, cut, { ...commit, error }]],
    [
      "a commit in doubt whose send arrives",
      transacted,
      [send, cut, { ...commit, error }, deliver(), commit],
    ],
    ["an asynchronous send that a cut loses", { sendsAsync: true }, [send, cut]],
    ["a count of 2 behind two gateways", { gatewayCount: 2 }, [send, deliver(2)]],
    [
      "a dead letter at the limit",
      {},
      [send, { ...deliver(), fails: true }, { ...deliver(2), fails: true }, deadLetter],
    ],
    [
      "the commit that activemq-client's browser makes",
      transacted,
      [send, browse, rollback, deliver(), commit],
    ],
  ])("accept %s", ([, setup, events]) => {
    expect(check(setup, events, gatewayRules)).toEqual([]);
  });

  test.for<[string, string, Setup, HistoryEvent[]]>([
    ["loss", "a send that never arrives", {}, [send]],
    ["loss", "a synchronous send before a cut", {}, [send, cut]],
    ["loss", "an asynchronous send without a cut", { sendsAsync: true }, [send]],
    ["loss", "a committed send after a browse", transacted, [send, browse, commit]],
    [
      "loss",
      "a rolled-back delivery that never returns",
      transacted,
      [send, commit, deliver(), rollback],
    ],
    ["stall", "a message that needs a new consumer", {}, [send, drain, deliver()]],
    [
      "stall",
      "a step that never returns",
      transacted,
      [{ ...commit, endIndex: undefined as never }],
    ],
    [
      "rolled-back send",
      "an arrival after a rollback",
      transacted,
      [send, rollback, deliver(), commit],
    ],
    ["rolled-back send", "an arrival before the commit", transacted, [send, deliver(), commit]],
    ["repeat", "an acknowledged message", {}, [send, deliver(), deliver()]],
    [
      "repeat",
      "a message that was committed before a cut",
      transacted,
      [send, commit, deliver(), commit, cut, deliver(), commit],
    ],
    ["delivery count", "an unseen message after a close", {}, [send, ...visit, deliver(2)]],
    ["delivery count", "a count of 3 behind two gateways", { gatewayCount: 2 }, [send, deliver(3)]],
    [
      "dead letter",
      "a message with a delivery left",
      {},
      [send, { ...deliver(), fails: true }, deadLetter],
    ],
    ["error", "an exception without a cut", {}, [{ ...send, error }]],
    [
      "error",
      "a refused browse of a short queue",
      {},
      [{ ...browse, error: "too long to browse" }],
    ],
  ])("report %s for %s", ([rule, , setup, events]) => {
    expect(check(setup, events)).toEqual([rule]);
  });

  const output = { ...send, message: "out" } as const;
  const deliverOutput = { ...deliver(), message: "out" } as const;
  const interrupted = [send, commit, deliver(), output, cut, { ...commit, error }, drain] as const;

  test.for<[string, string[], HistoryEvent[]]>([
    ["whose output arrives", [], [...interrupted, deliverOutput, commit]],
    ["whose input returns", [], [...interrupted, deliver(2), commit]],
    ["that does both", ["atomicity"], [...interrupted, deliverOutput, deliver(2), commit]],
    ["that does neither", ["loss"], [...interrupted]],
    [
      "that sends one of two messages",
      ["loss"],
      [send, output, cut, { ...commit, error }, drain, deliver(), commit],
    ],
  ])("judge a commit in doubt %s, if commits are atomic", ([, broken, events]) => {
    expect(check({ ...transacted, hasAtomicCommits: true }, events)).toEqual(broken);
    expect(check(transacted, events)).toEqual([]);
  });

  test("let only Qpid JMS repeat a send when it reconnects", () => {
    const events: HistoryEvent[] = [
      { type: "connect", connection: "producer", gateway: 0, prefetch: 1, usesFailover: true },
      { type: "openSession", connection: "producer", session: "sender", mode: "auto" },
      { ...send, session: "sender" },
      { ...cut, connection: "producer" },
      deliver(),
      deliver(),
    ];

    expect(check({ client: "qpid-jms" }, events)).toEqual([]);
    expect(check({ client: "activemq-client" }, events)).toEqual(["repeat"]);
  });

  test.for([
    ["x", ["order"]],
    ["y", []],
  ] as const)(
    "judge a message of FIFO group %s that overtakes one of group x",
    ([group, broken]) => {
      const destination = "ordered.a";
      const events: HistoryEvent[] = [
        { type: "openConsumer", session: "s", consumer: "fifo", destination },
        { ...send, destination, group: "x" },
        { ...send, destination, group, message: "later" },
        { ...deliver(), consumer: "fifo", message: "later" },
        { ...deliver(), consumer: "fifo" },
      ];

      expect(check({}, events, gatewayRules)).toEqual(broken);
    },
  );

  test("let only ActiveMQ count the close of a Qpid JMS consumer", () => {
    const events = [send, ...visit, deliver(2)];

    expect(check({ client: "qpid-jms" }, events, jmsRules)).toEqual([]);
    expect(check({ client: "qpid-jms" }, events, gatewayRules)).toEqual(["unseen message"]);
  });
});

test("a seed always gives the same program", () => {
  expect(generateProgram(7)).toEqual(generateProgram(7));
  expect(generateProgram(7).steps).not.toEqual(generateProgram(8).steps);
});
