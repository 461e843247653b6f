import { expect, test, vi } from "vitest";
import { sha256 } from "../../aws/crypto/keys.ts";
import type { ConnectionContext } from "../../client/broker/context.ts";
import { createConnection } from "../../client/connection/connection.ts";
import { cancelEverywhere, listBrokersToAsk } from "../../client/failover/cancel.ts";
import type { Candidate } from "../../client/failover/candidate.ts";
import { findCancellation } from "../../core/broker/schedule/markers.ts";
import { toDestination } from "../../core/destination/destination.ts";
import { deriveMessageId } from "../../core/message/deduplication.ts";
import { aBrokerConfig } from "../support/broker-config.ts";
import { createMemoryCancellations } from "../support/memory/cancellations.ts";
import { FakeBroker } from "./fake-broker.ts";

const destinationPolicies = [{ destination: "queue://safe", standby: { broker: "eu" } }];
const config = aBrokerConfig(
  {
    network: "n",
    brokers: { us: { region: "us-east-1", destinationPolicies }, eu: { region: "eu-west-1" } },
    links: ["us <-> eu"],
  },
  "us",
);
const denied = Object.assign(new Error("no"), { name: "AccessDeniedException" });
const timeout = Object.assign(new Error("no answer"), { name: "TimeoutError" });

const anId = "5f0c6a2e-3b1d-4c57-9a41-0d7e8f2b6c13";
const derivedId = `dedup-${"a".repeat(32)}`;

function open(overrides: Partial<ConnectionContext> = {}) {
  const context = { ...new FakeBroker().context, config, ...overrides };
  const isCancelled = async (key: string, id = anId, timestamp = 0): Promise<boolean> => {
    const message = { id, destination: toDestination(key), timestamp };
    return (await findCancellation(context.cancellations, message)) !== undefined;
  };
  return { connection: createConnection(context), isCancelled };
}

test.for([
  ["queue://a", ["queue://a"]],
  ["topic://a", ["topic://a"]],
  ["a", ["queue://a", "topic://a"]],
  ["queue://a,topic://b", ["queue://a", "topic://b"]],
] as const)("%s cancels at %j", async ([name, expected]) => {
  const { connection, isCancelled } = open();
  await connection.cancelScheduled(name, anId);
  for (const key of ["queue://a", "topic://a", "topic://b"])
    expect(await isCancelled(key), key).toBe(expected.some((each) => each === key));
});

test("covers a send of the same millisecond, but not the next send", async () => {
  const { connection, isCancelled } = open();
  const before = Date.now();
  await connection.cancelScheduled("queue://a", derivedId);
  const after = Date.now();
  expect(await isCancelled("queue://a", derivedId, before)).toBe(true);
  expect(await isCancelled("queue://a", derivedId, after)).toBe(false);
});

test.for([
  ["queue://a.>", anId, "INVALID_DESTINATION"],
  [undefined, anId, "INVALID_DESTINATION"],
  ["queue://a", undefined, "INVALID_ARGUMENT"],
  ["queue://a", "", "INVALID_ARGUMENT"],
  ["5f0c6a2e-3b1d-4c57-9a41-0d7e8f2b6c13", "queue://a", "INVALID_ARGUMENT"],
  ["queue://a", Promise.resolve(anId), "INVALID_ARGUMENT"],
] as const)("refuses %s with the id %o", async ([name, id, code]) => {
  const cancelling = open().connection.cancelScheduled(name as string, id as string);
  await expect(cancelling).rejects.toMatchObject({ code });
});

test("rejects with UNPROTECTED only if the destination's standby was not told", async () => {
  const openPartner = vi.fn<ConnectionContext["openPartner"]>().mockRejectedValue(timeout);
  const { connection, isCancelled } = open({ openPartner });
  await connection.cancelScheduled("queue://a", anId);
  await expect(connection.cancelScheduled("safe", anId)).rejects.toMatchObject({
    code: "UNPROTECTED",
    message: expect.stringContaining("broker eu was not told"),
  });
  expect(await isCancelled("queue://safe")).toBe(true);

  const standby = createMemoryCancellations();
  openPartner.mockResolvedValue(standby);
  await connection.cancelScheduled("safe", anId);
  expect(await standby.read(toDestination("queue://safe"), anId)).toHaveLength(1);
});

test("a bare name needs a grant for only one kind", async () => {
  const cancellations = createMemoryCancellations();
  vi.spyOn(cancellations, "write").mockImplementation(async ({ destination }) => {
    if (destination?.kind === "topic") throw denied;
  });
  const { connection } = open({ cancellations });
  await connection.cancelScheduled("a", anId);
  await expect(connection.cancelScheduled("topic://a", anId)).rejects.toThrow("grantSend");
});

test("a failover connection cancels at every broker, and names one that it cannot reach", async () => {
  const { connection, isCancelled } = open();
  const candidates = [
    { broker: "ap", open: () => Promise.reject(timeout) },
    { broker: "us", open: async () => ({ connection }) },
  ] as unknown as Candidate[];
  await expect(cancelEverywhere(candidates, "queue://a", anId)).rejects.toMatchObject({
    code: "BROKER_UNAVAILABLE",
    broker: "ap",
  });
  expect(await isCancelled("queue://a")).toBe(true);
});

test.for([
  { listed: ["us", "eu", "ap"], asked: ["us", "ap"] },
  { listed: ["us", "eu"], asked: ["us", "eu"] },
])("asks $asked of $listed if eu has failed, and has the standby ap", ({ listed, asked }) => {
  const policies = [{ destination: "queue://safe", standby: { broker: "ap" } }];
  const primaries = [...(config.primaries ?? []), { broker: "eu", policies }];
  const selection = {
    active: { context: { config: { ...config, primaries } } },
    candidates: listed.map((broker) => ({ broker, ...(broker === "eu" && { failure: timeout }) })),
  };
  const candidates = listBrokersToAsk(selection as never, "queue://safe");
  expect(candidates.map(({ broker }) => broker)).toEqual(asked);
});

test("cancels the message of a deduplicationId that could also be an id from AWS", async () => {
  const { connection, isCancelled } = open();
  await connection.cancelScheduled("queue://a", anId);
  const id = deriveMessageId(toDestination("queue://a"), anId, sha256);
  expect([await isCancelled("queue://a", id), await isCancelled("queue://a")]).toEqual([
    true,
    true,
  ]);
});

test("refuses a deduplicationId, and writes no marker", async () => {
  const { connection, isCancelled } = open();
  await expect(connection.cancelScheduled("queue://a", "order-42")).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
    message: expect.stringMatching(/order-42.*deduplicationId/),
  });
  expect(await isCancelled("queue://a", "order-42")).toBe(false);
});
