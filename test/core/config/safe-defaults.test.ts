import { describe, expect, test } from "vitest";
import { getEffectivePolicy } from "../../../core/config/effective-policy.ts";
import { getBrokerConfig } from "../../../core/config/network.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import { brokerId } from "../../../core/ids.ts";
import { aNetwork, listFaults, parseValidNetwork } from "./parse.ts";

const safeDeployment = {
  alarmOnErrors: true,
  fairTopics: true,
  logLevel: "warn",
  systemLogLevel: "warn",
};
const redeliveryPolicy = { maximumRedeliveries: 5, useExponentialBackOff: true };

function getConfig(rest: object = {}, us: object = {}, broker = "us") {
  return getBrokerConfig(parseValidNetwork(aNetwork(us, rest)), brokerId(broker));
}

function getPolicy(rest: object, us: object = {}, destination = "queue://orders") {
  return getEffectivePolicy(getConfig(rest, us), toDestination(destination)).policy;
}

describe("a bare file", () => {
  test("gets the safe deployment settings", () => {
    expect(getConfig().deployment).toEqual(safeDeployment);
  });

  // A difference would change the queues and redrives of each deployed network with the edition.
  test("stores the policies that 0.12 stored for edition 2027", () => {
    const stored = {
      enableAudit: true,
      replayDelay: 0,
      selectorAware: false,
      rateLimit: 0,
      rateDuration: 1_000,
      useConsumerPriority: true,
      strictOrderDispatch: false,
      expireMessagesPeriod: 30_000,
      redeliveryPolicy: {
        maximumRedeliveries: 5,
        initialRedeliveryDelay: 1_000,
        useExponentialBackOff: true,
        backOffMultiplier: 5,
        maximumRedeliveryDelay: -1,
        useCollisionAvoidance: false,
        collisionAvoidancePercent: 15,
      },
      deadLetterStrategy: {
        strategy: "shared",
        deadLetterQueue: "ActiveMQ.DLQ",
        processExpired: true,
        processNonPersistent: true,
        expiration: 0,
      },
    };
    expect(getConfig().destinationPolicies).toEqual([
      { destination: "queue://>", replayWhenNoConsumers: true, ...stored },
      { destination: "topic://>", replayWhenNoConsumers: false, ...stored },
    ]);
  });

  test.for([2027, "2027"])("deploys exactly what edition %j deploys", (edition) => {
    const us = { destinationPolicies: [{ destination: "queue://orders.>", rateLimit: 5 }] };
    expect(JSON.stringify(getConfig({}, us))).toBe(JSON.stringify(getConfig({ edition }, us)));
  });

  test("deploys exactly what a file deploys that writes each default", () => {
    const deadLetterStrategy = { sharedDeadLetterStrategy: { processNonPersistent: true } };
    const policy = { replayWhenNoConsumers: true, redeliveryPolicy, deadLetterStrategy };
    const written = getConfig({ deployment: safeDeployment, defaults: { policy } });
    expect(JSON.stringify(getConfig())).toBe(JSON.stringify(written));
  });
});

/** The three places where a file can set a policy key. */
const places: Record<string, (keys: object) => ReturnType<typeof getPolicy>> = {
  "defaults.policy": (policy) => getPolicy({ edition: 2027, defaults: { policy } }),
  "defaults.destinationPolicies": (keys) =>
    getPolicy({
      edition: 2027,
      defaults: { destinationPolicies: [{ destination: "orders", ...keys }] },
    }),
  "a broker's policy": (keys) =>
    getPolicy({ edition: 2027 }, { destinationPolicies: [{ destination: "queue://>", ...keys }] }),
};

describe.for(Object.entries(places))("in %s", ([, resolve]) => {
  const safePolicy = {
    replayWhenNoConsumers: true,
    redeliveryPolicy,
    deadLetterStrategy: { strategy: "shared", processNonPersistent: true },
  };

  test.for<[object, object]>([
    [{ rateLimit: 5 }, { rateLimit: 5 }],
    [{ replayWhenNoConsumers: false }, { replayWhenNoConsumers: false }],
    [
      { conditionalNetworkBridgeFilterFactory: { replayWhenNoConsumers: false } },
      { replayWhenNoConsumers: false },
    ],
    [{ conditionalNetworkBridgeFilterFactory: { replayDelay: 9 } }, { replayDelay: 9 }],
    [
      { redeliveryPolicy: { maximumRedeliveries: -1 } },
      { redeliveryPolicy: { maximumRedeliveries: -1, useExponentialBackOff: false } },
    ],
    [
      { deadLetterStrategy: { discarding: {} } },
      { deadLetterStrategy: { strategy: "discarding" } },
    ],
  ])("%j wins, and the other keys keep their defaults", ([keys, expected]) => {
    expect(resolve(keys)).toMatchObject({ ...safePolicy, ...expected });
  });

  test.for<[object, boolean]>([
    [{ maximumRedeliveries: 10 }, true],
    [{}, true],
    [{ maximumRedeliveries: 10, backOffMultiplier: 2, useCollisionAvoidance: true }, true],
    [{ maximumRedeliveries: 10, useExponentialBackOff: false }, false],
    [{ maximumRedeliveries: 10, initialRedeliveryDelay: 1_000 }, false],
    [{ maximumRedeliveries: 10, redeliveryDelay: 0 }, false],
    [{ maximumRedeliveries: 10, maximumRedeliveryDelay: 500 }, false],
  ])("the redelivery policy %j backs off: %s", ([written, useExponentialBackOff]) => {
    expect(resolve({ redeliveryPolicy: written }).redeliveryPolicy).toMatchObject({
      ...written,
      useExponentialBackOff,
    });
  });

  test("an inherited back-off waits no longer than the default policy's last delay", () => {
    const { redeliveryPolicy } = resolve({ redeliveryPolicy: { maximumRedeliveries: 20 } });
    expect(redeliveryPolicy).toMatchObject({ maximumRedeliveryDelay: 5 ** 4 * 1_000 });
  });

  test.for(["sharedDeadLetterStrategy", "individualDeadLetterStrategy"])(
    "%s keeps NON_PERSISTENT messages unless it says otherwise",
    (name) => {
      const resolveStrategy = (keys: object) =>
        resolve({ deadLetterStrategy: { [name]: { expiration: 7, ...keys } } }).deadLetterStrategy;
      expect(resolveStrategy({})).toMatchObject({ expiration: 7, processNonPersistent: true });
      expect(resolveStrategy({ processNonPersistent: false })).toMatchObject({
        expiration: 7,
        processNonPersistent: false,
      });
    },
  );
});

test.for([
  ["queue://*", "queue://a"],
  ["queue://*.b", "queue://a.b"],
  ["queue://a.>", "queue://a"],
  ["queue://*.>", "queue://a.b"],
  ["queue://a,b", "queue://b"],
  ["topic://a,b.>", "topic://b"],
])("the default policy does not hide the one for %s from %s", ([filter, destination]) => {
  const us = { destinationPolicies: [{ destination: filter, rateLimit: 5 }] };
  expect(getPolicy({}, us, destination)).toMatchObject({ rateLimit: 5, redeliveryPolicy });
});

test.for(Object.entries(safeDeployment))("an explicit deployment.%s wins", ([key, value]) => {
  const deployment = { [key]: typeof value === "boolean" ? !value : "info" };
  const expected = { ...safeDeployment, ...deployment };
  expect(getConfig({ deployment }).deployment).toEqual(expected);
  expect(getConfig({}, { deployment }).deployment).toEqual(expected);
  expect(getConfig({}, { deployment }, "eu").deployment).toEqual(safeDeployment);
});

test.for([2026, "2026", 2028, "latest", true, null])("refuses the edition %j", (edition) => {
  expect(listFaults(aNetwork({}, { edition }))).toEqual([
    expect.stringMatching(/^`edition` .*: is no version .* 2027: remove the key.*earlier-releases/),
  ]);
});

describe("a switch of 0.12 is an unknown key, for which no other is suggested:", () => {
  test.for([
    ["restrictCommands", true],
    ["restrictConsumers", true],
    ["restrictBodyWrites", true],
    ["restrictEntryBuckets", true],
    ["stableMessageIds", true],
    ["legacyMetrics", false],
    ["legacyGroupIds", false],
  ] as const)("deployment.%s", ([key, value]) => {
    const deployment = { [key]: value };
    expect(listFaults(aNetwork({ deployment }, { deployment })).toSorted()).toEqual(
      ["brokers.us.deployment", "deployment"].map((path) =>
        expect.stringMatching(`^\`${path}.${key}\` \\(${value}\\): no such key; [a-z ]+ has `),
      ),
    );
  });

  test.for([
    ["requireFifoHomes", true],
    ["headerEncoding", "base64"],
  ] as const)("%s", ([key, value]) => {
    expect(listFaults(aNetwork({}, { [key]: value }))).toEqual([
      expect.stringContaining(`\`${key}\` (${JSON.stringify(value)}): no such key; a network has `),
    ]);
  });
});
