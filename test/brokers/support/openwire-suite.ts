import { afterAll, beforeAll, describe, test } from "vitest";
import type { Gateway } from "../../../gateway/index.ts";
import type { LocalNetwork } from "../../../local/network.ts";
import { connectOpenWire } from "../../support/openwire-client.ts";
import { activeMqPolicy } from "./activemq-policy.ts";
import { login, readServerIdentity } from "./java.ts";
import type { JmsMessage } from "./jms-client.ts";
import {
  type ScenarioRunner,
  startActiveMq,
  startOneRegion,
  startOpenWireGateway,
  startScenarioRunner,
} from "./openwire.ts";
import { differences, sameResults } from "./openwire-scenarios.ts";
import { emojiSamples, samples } from "./samples.ts";

const options = { timeout: 240_000 };
const limitedQueues = {
  destination: "queue://limited.>",
  redeliveryPolicy: { maximumRedeliveries: 2, initialRedeliveryDelay: 0 },
};

/**
 * Defines the tests for one version of activemq-client. Only client 6 also runs on ActiveMQ 6,
 * because client 5 lacks the `jakarta.jms` exceptions that this broker names.
 */
export function testOpenWireClient(version: 5 | 6): void {
  let network: LocalNetwork;
  let gateway: Gateway;
  let other: Gateway;
  let secured: Gateway;
  let activeMq: Awaited<ReturnType<typeof startActiveMq>> | undefined;
  let client: ScenarioRunner;

  beforeAll(async () => {
    [network, activeMq, client] = await Promise.all([
      startOneRegion({ destinationPolicies: [limitedQueues] }, activeMqPolicy),
      version === 6 ? startActiveMq() : undefined,
      startScenarioRunner(version),
    ]);
    gateway = await startOpenWireGateway(network, { limits: { handshakeTimeoutMs: 10_000 } });
    other = await startOpenWireGateway(network);
    const users = [login, { username: "reader", password: login.password, consume: [">"] }];
    secured = await startOpenWireGateway(network, { users, tls: readServerIdentity() });
  });

  afterAll(async () => {
    await Promise.all([client?.stop(), activeMq?.stop()]);
    await Promise.all([gateway?.close(), other?.close(), secured?.close()]);
    await network?.stop();
  });

  const onGateway = (scenario: string, settings?: object) =>
    client.run(scenario, `failover:(${gateway.openwireUrl})`, {
      otherUrl: other.openwireUrl,
      ...settings,
    });
  const onActiveMq = (scenario: string, settings?: object) =>
    client.run(scenario, `failover:(${activeMq?.url})`, settings);

  describe.concurrent(`activemq-client ${version}`, options, () => {
    test.for(Object.entries(sameResults))(
      "behaves as on ActiveMQ: %s",
      async ([name, expected], { expect }) => {
        const [actual, reference] = await Promise.all([
          onGateway(name),
          activeMq && onActiveMq(name),
        ]);
        if (activeMq) expect(reference, "ActiveMQ").toEqual(expected);
        expect(actual).toEqual(expected);
      },
    );

    test.for(Object.entries(differences))(
      "differs from ActiveMQ: %s",
      async ([name, expected], { expect }) => {
        if (activeMq)
          expect(await onActiveMq(name, expected.activeMqSettings), "ActiveMQ").toEqual(
            expected.activeMq,
          );
        expect(await onGateway(name)).toEqual(expected.gateway);
      },
    );

    test.for([false, true])(
      "keeps bodies, headers and properties (compressed: %s)",
      async (compress, { expect }) => {
        const long: JmsMessage[] = [{ kind: "bytes", body: "ab".repeat(70_000) }, { kind: "none" }];
        // Client 6 garbles emoji in a map's names, whatever the broker.
        const emoji = emojiSamples.filter(({ kind }) => kind !== "map");
        const messages = [...samples, ...emoji, ...long];
        const withTtl = [...messages, { body: "", timeToLiveMs: 600_000 }];
        const received = await onGateway("roundTrip", { messages: withTtl, compress });

        const expected = [...messages, { body: "" }];
        expect(received).toMatchObject(
          expected.map((message) => ({ ...message, keepsHeaders: true })),
        );
        expect((received as JmsMessage[]).map(({ body }) => body)).toEqual(
          expected.map(({ body }) => body),
        );
      },
    );

    test("does not take a replayed message for a duplicate", async ({ expect }) => {
      const producer = await connectOpenWire(gateway.openwirePort ?? 0);
      const message = producer.createMessage("replayed", "a");
      for (const copy of [message, message]) await producer.request(copy);
      await producer.close();

      const id = `${producer.id}:1:1:${message.messageId?.producerSequence}`;
      expect(await onGateway("receiveTwo", { name: "replayed" })).toEqual(["a#1", id, "a#1", id]);
    });

    test.for([
      ["a login", login, ["a#1", "ok"]],
      [
        "a wrong password",
        { ...login, password: "wrong" },
        [/^JMSSecurityException: wrong username/],
      ],
      [
        "no right to send",
        { ...login, username: "reader" },
        [/^JMSSecurityException: user reader may not send/],
      ],
    ] as const)("connects over ssl with %s", async ([, user, expected], { expect }) => {
      const observed = await client.run("logIn", `failover:(${secured.openwireUrl})`, user);
      expect(observed).toEqual(expected.map((line) => expect.stringMatching(line)));
    });
  });
}
