import { expect, test } from "vitest";
import { toDestination } from "../../../core/destination/destination.ts";
import { resolvePolicy } from "../../../core/policy/policy.ts";
import { readNetwork } from "../../../infra/network/read-network.ts";
import { importXml, listEntries } from "./support.ts";

const clientDefaults = {
  redeliveryPolicy: { maximumRedeliveries: 6, useExponentialBackOff: false },
};
const discarding = { deadLetterStrategy: { discarding: {} } };
const individual = { deadLetterStrategy: { individualDeadLetterStrategy: {} } };
const ordersPolicy = `<destinationPolicy><policyEntry queue="orders.>">
  <deadLetterStrategy><individualDeadLetterStrategy/></deadLetterStrategy>
</policyEntry></destinationPolicy>`;

function importBroker(content: string) {
  const result = importXml(`<broker>${content}</broker>`);
  const policies = result.network.brokers.a?.destinationPolicies ?? [];
  return {
    entries: listEntries(result),
    policies: Object.fromEntries(policies.map(({ destination, ...rest }) => [destination, rest])),
  };
}

test("imports the client's six redeliveries where the file has no redelivery policy", () => {
  const { policies, entries } = importBroker(ordersPolicy);
  expect(policies).toEqual({
    "queue://orders.>": { ...individual, ...clientDefaults },
    "queue://>": clientDefaults,
    "topic://>": clientDefaults,
  });
  expect(entries).toMatch(/1 changed broker: .*6 redeliveries/);
});

test("uses the client's defaults only outside the redelivery plugin's filters", () => {
  const { policies } = importBroker(`<plugins><redeliveryPlugin>
    <redeliveryPolicy queue=">" maximumRedeliveries="2"/>
  </redeliveryPlugin></plugins>`);
  expect(policies).toEqual({
    "queue://>": {
      redeliveryPolicy: {
        maximumRedeliveries: 2,
        useExponentialBackOff: false,
        retryRejected: true,
      },
    },
    "topic://>": clientDefaults,
  });
});

const toRedeliveryPlugin = (filter: string) =>
  `<redeliveryPlugin><redeliveryPolicy queue="${filter}" maximumRedeliveries="2"/></redeliveryPlugin>`;
const twoRedeliveries = { redeliveryPolicy: { maximumRedeliveries: 2, retryRejected: true } };

test.for([
  ["orders.eu", { ...individual, ...twoRedeliveries }],
  ["orders.us", { ...individual, ...clientDefaults }],
  ["bills.eu", twoRedeliveries],
] as const)("gives %s the settings of each partly overlapping pattern that it matches", (row) => {
  const [name, expected] = row;
  const { policies, entries } = importBroker(
    `${ordersPolicy}<plugins>${toRedeliveryPlugin("*.eu")}</plugins>`,
  );
  const list = Object.entries(policies).map(([destination, rest]) => ({ destination, ...rest }));
  expect(resolvePolicy(list as never, { kind: "queue", name })).toMatchObject(expected);
  expect(entries).not.toContain("unsupported");
});

test("combines the overlap of a policy, a redelivery policy and discarded names", () => {
  const { policies } = importBroker(`
    <destinationPolicy><policyEntry queue="*.*.new" strictOrderDispatch="true"/></destinationPolicy>
    <plugins>${toRedeliveryPlugin("*.eu.*")}
      <discardingDLQBrokerPlugin dropAll="false" dropOnly="logs\\..*"/>
    </plugins>`);
  expect(policies["queue://logs.eu.new"]).toMatchObject({
    strictOrderDispatch: true,
    ...twoRedeliveries,
    ...discarding,
  });
});

test("reports an overlap whose policy a wider pattern hides", () => {
  const { entries } = importBroker(
    `${ordersPolicy}<plugins>${toRedeliveryPlugin("*.eu.>")}</plugins>`,
  );
  expect(entries).toContain("unsupported redeliveryPolicy: queue://orders.eu.> matches two");
});

test("carries the redelivery plugin", () => {
  const { entries } = importBroker("<plugins><redeliveryPlugin/></plugins>");
  expect(entries).toContain("carried redeliveryPlugin: its policies get retryRejected");
});

test("retries rejected messages only by the plugin's own policies", () => {
  const { policies } = importBroker(`<plugins>${toRedeliveryPlugin("a")}</plugins>
    <connectionFactory><redeliveryPolicy queue="b" maximumRedeliveries="2"/></connectionFactory>`);
  expect(policies["queue://a"]).toHaveProperty("redeliveryPolicy.retryRejected", true);
  expect(policies["queue://b"]).toEqual({
    redeliveryPolicy: { maximumRedeliveries: 2, useExponentialBackOff: false },
  });
});

test.for([
  ["sendToDlqIfMaxRetriesExceeded", "true", "carried"],
  ["sendToDlqIfMaxRetriesExceeded", "false", "changed"],
  ["fallbackToDeadLetter", "true", "carried"],
  ["fallbackToDeadLetter", "false", "changed"],
])("reports %s=%s as %s", ([name, value, status]) => {
  const { entries } = importBroker(`<plugins><redeliveryPlugin ${name}="${value}"/></plugins>`);
  expect(entries).toContain(`${status} redeliveryPlugin@${name}`);
});

test.for(["", 'dropAll="true" dropOnly="other"'])(
  "the discarding plugin with %j replaces every dead-letter strategy",
  (attributes) => {
    const plugin = `<plugins><discardingDLQBrokerPlugin ${attributes}/></plugins>`;
    const { policies, entries } = importBroker(ordersPolicy + plugin);
    const policy = { ...clientDefaults, ...discarding };
    expect(policies).toEqual({
      "queue://orders.>": policy,
      "queue://>": policy,
      "topic://>": policy,
    });
    expect(entries).toContain("carried discardingDLQBrokerPlugin:");
  },
);

test("the discarding plugin's dropOnly discards only for the patterns that it can convert", () => {
  const { policies, entries } = importBroker(`${ordersPolicy}<plugins>
    <discardingDLQBrokerPlugin dropAll="false" dropOnly="orders.test logs\\..* a[0-9]"/>
  </plugins>`);
  const discarded = Object.keys(policies).filter(
    (filter) => "discarding" in (policies[filter]?.deadLetterStrategy ?? {}),
  );
  expect(discarded.toSorted()).toEqual([
    "queue://logs.*.>",
    "queue://orders.test",
    "topic://logs.*.>",
    "topic://orders.test",
  ]);
  expect(policies["queue://orders.>"]).toMatchObject(individual);
  expect(entries).toMatch(/unsupported discardingDLQBrokerPlugin@dropOnly: a\[0-9\]/);
});

test.for(['dropAll="false"', 'dropAll="%%DROP%%"'])("%s discards nothing", (attributes) => {
  const { policies } = importBroker(
    `<plugins><discardingDLQBrokerPlugin ${attributes}/></plugins>`,
  );
  expect(JSON.stringify(policies)).not.toContain("discarding");
});

function resolveImported(content: string) {
  const result = importXml(`<broker><destinationPolicy>
    <policyEntry queue="orders">${content}</policyEntry>
  </destinationPolicy></broker>`);
  const { destinationPolicies = [] } = readNetwork(result.network).brokers[0] ?? {};
  const policy = resolvePolicy(destinationPolicies, toDestination("orders"));
  return { policy, entries: listEntries(result) };
}

test.for([
  ["<sharedDeadLetterStrategy/>", true, "changed"],
  ['<individualDeadLetterStrategy queuePrefix="DLQ."/>', true, "changed"],
  ['<sharedDeadLetterStrategy processNonPersistent="true"/>', true, "carried"],
  ['<sharedDeadLetterStrategy processNonPersistent="false"/>', false, "carried"],
] as const)("%s keeps NON_PERSISTENT messages: %s", ([strategy, processNonPersistent, status]) => {
  const { policy, entries } = resolveImported(
    `<deadLetterStrategy>${strategy}</deadLetterStrategy>`,
  );
  expect(policy.deadLetterStrategy).toMatchObject({ processNonPersistent });
  expect(entries).toMatch(new RegExp(`${status} \\w+DeadLetterStrategy:`));
});

test.for([
  ["", true],
  ['<conditionalNetworkBridgeFilterFactory replayDelay="1000"/>', true],
  ['<conditionalNetworkBridgeFilterFactory replayWhenNoConsumers="false"/>', false],
] as const)("a policy with %j returns stuck messages: %s", ([filter, replayWhenNoConsumers]) => {
  const { policy } = resolveImported(
    `<networkBridgeFilterFactory>${filter}</networkBridgeFilterFactory>`,
  );
  expect(policy).toMatchObject({
    replayWhenNoConsumers,
    deadLetterStrategy: { processNonPersistent: true },
  });
});
