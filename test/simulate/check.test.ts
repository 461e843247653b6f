import { beforeAll, describe, expect, test } from "vitest";
import { brokerId, linkId } from "../../core/ids.ts";
import { findViolations, invariants } from "./check.ts";
import type { Copy, QueuedCopy, Received, Recording } from "./recording.ts";
import { runScenario } from "./run-scenario.ts";
import type { Scenario } from "./scenario.ts";

const settings = { networkTTL: 2, excludedDestinations: ["queue://local"] };
/** The network is a <-> b <-> c, with queue consumers at c and topic subscribers at b and c. */
const scenario: Scenario = {
  seed: 1,
  network: {
    network: "test",
    defaults: { policy: { replayWhenNoConsumers: false } },
    brokers: {
      a: {
        region: "eu-west-1",
        destinationPolicies: [{ destination: "queue://slow", rateLimit: 2 }],
        networkConnectors: [{ name: "a-b", to: "b", duplex: true, ...settings }],
      },
      b: {
        region: "eu-west-1",
        networkConnectors: [{ name: "b-c", to: "c", duplex: true, ...settings }],
      },
      c: { region: "eu-west-1" },
    },
  },
  faults: [],
  faultsFromTheStart: false,
  subscriptionLagMs: 0,
  before: [
    { step: "consume", who: "reader", at: "c", destination: "queue://q" },
    {
      step: "consume",
      who: "choosy",
      at: "c",
      destination: "queue://q.choosy",
      selector: "color = 'red'",
    },
    { step: "consume", who: "near", at: "b", destination: "topic://t" },
    { step: "consume", who: "kept", at: "c", destination: "topic://t", durable: true },
    { step: "consume", who: "far", at: "c", destination: "topic://t" },
  ],
  steps: [
    { step: "leave", who: "kept" },
    { step: "send", at: "a", destination: "queue://q", count: 1 },
    { step: "send", at: "a", destination: "topic://t", count: 1 },
  ],
  quietSends: [
    { at: "a", destination: "queue://q" },
    { at: "a", destination: "topic://t" },
  ],
};

let recording: Recording;
beforeAll(async () => {
  recording = (await runScenario(scenario)).recording;
});

const queued = {
  body: "m9",
  destination: "queue://q",
  at: "c",
  path: ["a", "b"],
  about: {},
} satisfies Copy;

function sentOf(copy: Copy) {
  return {
    body: copy.body,
    at: copy.path[0] ?? copy.at,
    destination: copy.destination,
    about: copy.about,
    isQuiet: false,
  };
}

function withReceived(copy: Copy, who = "reader") {
  return (original: Recording): Recording => {
    const received: Received = { ...copy, who };
    return {
      ...original,
      sent: [...original.sent, sentOf(copy)],
      received: [...original.received, received],
    };
  };
}

function withLeft(copy: QueuedCopy) {
  return (original: Recording): Recording => ({
    ...original,
    sent: [...original.sent, sentOf(copy)],
    left: [...original.left, copy],
  });
}

function without(isGone: (copy: Received) => boolean) {
  return (original: Recording): Recording => ({
    ...original,
    received: original.received.filter((copy) => !isGone(copy)),
  });
}

function withDemandState(change: Partial<Recording["found"]>) {
  return (original: Recording): Recording => ({
    ...original,
    found: { ...original.found, ...change },
  });
}

test("an unmodified recording violates no invariant", () => {
  expect(findViolations(recording)).toEqual([]);
});

/** Changes to the recording, each with the invariant that must detect it. */
const corruptions: readonly {
  readonly invariant: string;
  readonly corrupt: (original: Recording) => Recording;
}[] = [
  {
    invariant: "no queue message is lost",
    corrupt: without(({ destination }) => destination === "queue://q"),
  },
  {
    invariant: "a continuously connected subscriber misses no topic message",
    corrupt: without(({ who }) => who === "far"),
  },
  {
    invariant: "a durable subscription misses no message, even while offline",
    corrupt: without(({ who }) => who === "kept"),
  },
  {
    invariant: "no message is duplicated",
    corrupt: (original) => ({
      ...original,
      received: [...original.received, ...original.received],
    }),
  },
  {
    invariant: "no message stays queued while a connected consumer could receive it",
    corrupt: withLeft({ ...queued, place: "queue" }),
  },
  {
    invariant: "after recovery, topic messages reach only the expected subscribers",
    corrupt: (original) => ({
      ...original,
      received: original.received.flatMap((entry) =>
        entry.destination === "topic://t" ? [entry, { ...entry, who: "stranger" }] : [entry],
      ),
    }),
  },
  {
    invariant: "each consumer receives FIFO messages in send order",
    corrupt: (original) => ({
      ...original,
      sent: original.sent.map((entry) => ({ ...entry, series: "one" })),
      received: original.received.toReversed(),
    }),
  },
  {
    invariant: "no consumer receives a message excluded by its selector or noLocal",
    corrupt: withReceived({ ...queued, about: { color: "blue" } }, "choosy"),
  },
  {
    invariant: "messages cross only connectors that permit their destination",
    corrupt: withReceived({ ...queued, destination: "queue://local" }),
  },
  {
    invariant: "no message is forwarded without demand",
    corrupt: withReceived({ ...queued, destination: "queue://nobody" }),
  },
  {
    invariant: "a message revisits a broker only through replay",
    corrupt: withReceived({ ...queued, path: ["a", "b", "a", "b"] }),
  },
  {
    invariant: "no message takes more hops than its connectors allow",
    corrupt: (original) => ({
      ...original,
      snapshots: [
        ...original.snapshots.slice(0, -1),
        {
          ...original.snapshots[original.snapshots.length - 1],
          links: original.snapshots[0].links.map((modelLink) => ({ ...modelLink, messageTTL: 1 })),
        },
      ] as unknown as Recording["snapshots"],
    }),
  },
  {
    invariant: "after recovery, queue messages go to the highest-priority candidate",
    corrupt: (original) => ({
      ...original,
      received: original.received.map((entry) =>
        entry.who === "reader" ? { ...entry, at: "b", path: ["a"] } : entry,
      ),
    }),
  },
  {
    invariant: "no link exceeds a destination's rate limit",
    corrupt: (original) => ({
      ...original,
      linkSends: Array.from({ length: 5 }, () => ({
        link: linkId(brokerId("a"), "a-b"),
        from: brokerId("a"),
        destination: "queue://slow",
        at: 0,
      })),
    }),
  },
  {
    invariant: "after recovery, published demand matches the model",
    corrupt: withDemandState({ published: [] }),
  },
  {
    invariant: "after recovery, learnt demand matches what peers publish",
    corrupt: withDemandState({ learnt: [] }),
  },
  {
    invariant: "after recovery, routing views match the model",
    corrupt: withDemandState({ views: [] }),
  },
  {
    invariant: "after recovery, SNS subscriptions match the model",
    corrupt: (original) =>
      withDemandState({
        subscribed: original.found.subscribed.map((entry) => ({ ...entry, ends: ["somebody"] })),
      })(original),
  },
  {
    invariant: "after recovery, brokers send no demand hints",
    corrupt: (original) => ({ ...original, hints: 1 }),
  },
];

describe("a corrupted recording violates the invariant", () => {
  test.for(corruptions)("$invariant", ({ invariant, corrupt }) => {
    expect(findViolations(corrupt(recording)).map((violation) => violation.invariant)).toContain(
      invariant,
    );
  });

  test("every invariant has a test case", () => {
    expect(corruptions.map(({ invariant }) => invariant).toSorted()).toEqual(
      invariants.map(({ invariant }) => invariant).toSorted(),
    );
  });
});
