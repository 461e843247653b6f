import * as fc from "fast-check";
import { distance } from "fastest-levenshtein";
import { describe, expect, test } from "vitest";
import { parseNetwork } from "../../../core/config/parse/parse-network.ts";
import { brokerSchema } from "../../../core/config/schema/broker.ts";
import { connectorSchema } from "../../../core/config/schema/connector.ts";
import { defaultsSchema } from "../../../core/config/schema/defaults.ts";
import { jmsBridgeSchema } from "../../../core/config/schema/jms-bridge.ts";
import { networkSchema } from "../../../core/config/schema/network.ts";
import { describeConfigFault } from "../../../core/config/validation/fault.ts";
import { runsReleaseTests } from "../../support/release-only.ts";
import { aConnector, listFaults } from "./parse.ts";

const anything = fc.anything({
  withBigInt: true,
  withDate: true,
  withMap: true,
  withNullPrototype: true,
  withSparseArray: true,
});

function listKeys({ shape }: { shape: object }) {
  return Object.keys(shape);
}

/** Generates objects with some of the schema's keys, unknown keys and mostly invalid values. */
function arbitraryObjectLike(
  schema: { shape: object },
  values: Record<string, fc.Arbitrary<unknown>>,
): fc.Arbitrary<unknown> {
  return fc
    .tuple(fc.subarray(listKeys(schema)), fc.dictionary(fc.string(), anything, { maxKeys: 2 }))
    .chain(([keys, others]) =>
      fc
        .record({
          ...Object.fromEntries(
            keys.map((key) => [key, fc.oneof(anything, values[key] ?? anything)]),
          ),
        })
        .map((known) => ({ ...known, ...others })),
    );
}

const id = fc.constantFrom("us", "eu", "US", "__proto__", "constructor", "");
const destination = fc.constantFrom(
  "a",
  "a.>",
  "topic://t",
  "queue://",
  "temp-queue://x",
  "a,b",
  "x://y",
  "q?a=b",
);
const connector = arbitraryObjectLike(connectorSchema, {
  to: id,
  name: fc.constantFrom("x", "y"),
  duplex: fc.boolean(),
  excludedDestinations: fc.array(destination),
});
const broker = arbitraryObjectLike(brokerSchema, {
  region: fc.constant("us-east-1"),
  queues: fc.array(destination),
  topics: fc.array(destination),
  consumers: fc.array(fc.oneof(anything, fc.record({ destination, priority: anything }))),
  networkConnectors: fc.array(connector, { maxLength: 4 }),
});
const end = fc.oneof(
  fc.record({ broker: id, destination }, { requiredKeys: [] }),
  fc.record({ arn: fc.constantFrom("arn:aws:sqs:us-east-1:123456789012:q", "q") }),
);
const jmsBridge = arbitraryObjectLike(jmsBridgeSchema, {
  name: fc.constantFrom("x", "y"),
  source: end,
  target: end,
});
const network = arbitraryObjectLike(networkSchema, {
  network: fc.constant("n"),
  defaults: arbitraryObjectLike(defaultsSchema, {
    queues: fc.array(destination),
    destinationPolicies: fc.array(fc.record({ destination, home: id, standby: id })),
  }),
  brokers: fc
    .array(fc.tuple(id, broker), { maxLength: 3 })
    .map((entries) => Object.fromEntries(entries)),
  jmsBridges: fc.array(fc.oneof(anything, jmsBridge), { maxLength: 3 }),
  links: fc.array(fc.oneof(anything, fc.constantFrom("us -> eu", "eu <-> us", "us <-> us", "us"))),
});

describe("arbitrary input", () => {
  test("returns a network or well-formed errors", async () => {
    await fc.assert(
      fc.property(fc.oneof(anything, network), (input) => {
        const parsed = parseNetwork(input, { distance, account: "123456789012" });
        if (parsed.ok) return;
        const sentences = parsed.faults.map(describeConfigFault);
        expect(sentences).not.toEqual([]);
        expect(
          sentences.filter((sentence) => !/^(`.*`|the configuration)( \(.*\))?: ./s.test(sentence)),
        ).toEqual([]);
        expect(new Set(sentences).size).toBe(sentences.length);
      }),
      { numRuns: runsReleaseTests ? 2_000 : 500 },
    );
  });

  test("rejects a circular object without throwing", () => {
    const input: Record<string, unknown> = { network: "n" };
    input.brokers = { us: input };
    input.self = input;
    expect(parseNetwork(input, { distance })).toMatchObject({ ok: false });
  });
});

test.for([
  ["500 brokers", { brokers: { ...Array(501).fill({}) } }],
  ["1000 JMS bridges", { jmsBridges: Array(1_001).fill({}) }],
  ["100000 keys and list entries", { brokers: { us: { queues: Array(300_000).fill(0) } } }],
] as const)("rejects more than %s with one error", ([limit, input]) => {
  expect(listFaults(input)).toEqual([expect.stringContaining(`at most ${limit}`)]);
});

test("rejects a deeply nested discovery URI without overflowing the stack", () => {
  expect(listFaults(aConnector({ to: "static:".repeat(20_000) }))).toEqual([
    expect.stringContaining("does not list its peers"),
  ]);
});
