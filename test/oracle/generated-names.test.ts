import { describe, expect, test } from "vitest";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { getUnsupportedKeyReason } from "../../core/config/schema/concept.ts";
import { connectorConcept } from "../../core/config/schema/connector.ts";
import { consumerAdvisoryPrefix } from "../../core/destination/advisory-topic.ts";
import { toDestination, toDestinationKey } from "../../core/destination/destination.ts";
import { compileFilter } from "../../core/destination/filter.ts";
import { buildTemporaryDestination, type TemporaryKind } from "../../core/destination/temporary.ts";
import { brokerId, connectionId } from "../../core/ids.ts";
import { simulate } from "../support/simulator/network.ts";
import { consume } from "../support/simulator/shortcuts.ts";
import { type NameCase, selectCases } from "./name-cases.ts";
import { activeMqDefaults } from "./network-input.ts";

// docs/reference/differences.md gives the reason for each difference.

interface BothBrokers<T> {
  readonly onLocalBroker: readonly T[];
  readonly onRemoteBroker: readonly T[];
}

/** Starts the recorded connector from the local broker, a, to the remote one, b. */
function startBridge({ attributes = {} }: NameCase["input"]) {
  const supported = Object.entries(attributes as object).filter(
    ([key]) => getUnsupportedKeyReason(connectorConcept, key) === undefined,
  );
  const networkConnectors = [{ name: "NC", to: "b", ...Object.fromEntries(supported) }];
  const autoCreateDestinations = ["queue://>", "topic://>"];
  const brokers = {
    a: { region: "eu-west-1", autoCreateDestinations, networkConnectors },
    b: { region: "eu-west-2", autoCreateDestinations },
  };
  return simulate({ network: "oracle", defaults: activeMqDefaults, brokers } as NetworkInput, {
    startupMs: 30_000,
  });
}

describe("what a bridge creates", () => {
  test.for(selectCases("bridge-advisory-subscription"))(
    "$id: listens to the same consumer advisories",
    async ({ input, output }) => {
      const net = await startBridge(input);
      const { onLocalBroker, onRemoteBroker } = output as BothBrokers<{ dest: string }>;
      for (const [id, recorded] of Object.entries({ a: onLocalBroker, b: onRemoteBroker })) {
        const hellos = await net.broker(id).stateStore.list("hello", "");
        const topics = recorded.flatMap(({ dest }) => dest.split(","));
        expect(hellos.flatMap(({ value }) => value.hello.advisoryFilter)).toEqual(
          topics.filter((topic) => topic.startsWith(consumerAdvisoryPrefix)),
        );
      }
    },
  );

  test.for(selectCases("bridge-client-id"))(
    "$id differs: has a link, and no connection, for each outbound client id",
    async ({ input, output }) => {
      const net = await startBridge(input);
      const { onLocalBroker, onRemoteBroker } = output as BothBrokers<string>;
      for (const [id, clientIds] of Object.entries({ a: onLocalBroker, b: onRemoteBroker })) {
        const { stateStore } = net.broker(id);
        const outbound = clientIds.filter((clientId) => clientId.endsWith("outbound"));
        expect(await stateStore.list("hello", "")).toHaveLength(outbound.length);
        expect(await stateStore.list("connection", "")).toEqual([]);
      }
    },
  );

  test.for(selectCases("bridge-durable-subscription"))(
    "$id differs: serves the same durable subscribers without proxies",
    async ({ input, output }) => {
      const net = await startBridge(input);
      const subscribers = input.durableSubscribersOnRemote as Record<
        "id" | "dest" | "clientId" | "durableName",
        string
      >[];
      const specs = subscribers.map(({ id, dest, clientId, durableName }) => ({
        id,
        destination: dest,
        durable: { clientID: clientId, subscriptionName: durableName },
      }));
      const toTopic = (dest: string): string => dest.replaceAll(/[*>]/g, "any");
      const first = net.connect("b");
      await first.consumeAll(specs);
      await net.run(60_000);
      await first.close();
      await net.run();
      for (const { id, dest } of subscribers) net.send("a", toTopic(dest), [id]);
      await net.run();
      const second = net.connect("b");
      await second.consumeAll(specs);
      await net.run(1_000);

      const { staticallyIncludedDestinations = [] } = input.attributes as Record<string, string[]>;
      const proxies = (output as BothBrokers<{ topic: string }>).onLocalBroker.map(
        ({ topic }) => topic,
      );
      const filters = [...proxies, ...staticallyIncludedDestinations].map((topic) =>
        compileFilter(toDestination(topic)),
      );
      expect(subscribers.filter(({ id }) => second.bodies(id).includes(id))).toEqual(
        subscribers.filter(({ dest }) =>
          filters.some((matches) => matches(toDestination(toTopic(dest)))),
        ),
      );
      expect(await net.broker("a").stateStore.list("durable", "")).toEqual([]);
    },
  );
});

describe("what a client creates", () => {
  test.for(selectCases("temp-destination-name"))(
    "$id: names temporary destinations",
    ({ input, output }) => {
      const owner = { broker: brokerId("a"), connection: connectionId("c1") };
      const names = (input.created as string[]).map((kind, index) =>
        toDestinationKey(
          buildTemporaryDestination(kind.replace(" ", "-") as TemporaryKind, owner, index + 1),
        ),
      );
      expect(names).toEqual(
        (output as { names: string[] }).names.map((name) =>
          name.replace("<connectionId>", "ID:a:c1"),
        ),
      );
    },
  );

  test.for(selectCases("message-id-shape"))(
    "$id differs: a message keeps its first SQS id",
    async ({ input }) => {
      const net = await startBridge(input);
      const consumer = await consume(net, "b", "queue://q");
      const { own } = net.broker("a").where;
      const attributes = { destination: { type: "String", value: "queue://q" } };
      const sqsId = net.cloud.queues.send(own.queueArn(own.ingressQueue), {
        body: "m",
        attributes,
      });
      await net.run(1_000);
      expect(consumer.received.map(({ message }) => message.id)).toEqual([sqsId]);
    },
  );
});
