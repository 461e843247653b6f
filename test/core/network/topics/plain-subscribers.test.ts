import { expect, test } from "vitest";
import type { NetworkInput } from "../../../../core/config/define-network.ts";
import { nativeSubscriber } from "../../../support/simulator/native.ts";
import { simulate } from "../../../support/simulator/network.ts";
import { consume } from "../../../support/simulator/shortcuts.ts";

const topic = "topic://t";
const existingArn = "arn:aws:sns:eu-west-1:000000000000:legacy";

function line(declared: unknown, connector: object = {}): NetworkInput {
  const linkTo = (to: string) => [{ name: "out", to, networkTTL: 2, ...connector }];
  return {
    network: "test",
    brokers: {
      a: { region: "us-east-1", topics: ["t"], networkConnectors: linkTo("b") },
      b: { region: "eu-west-1", topics: [declared as string], networkConnectors: linkTo("c") },
      c: { region: "eu-west-2", topics: ["t"] },
    },
  };
}

const kinds = [
  { kind: "declared", declared: "t" },
  { kind: "existing", declared: { name: "t", arn: existingArn } },
  { kind: "adopted", declared: "t", settings: { adoptedDestinations: [topic] } },
];
const reasons = [
  { reason: "a client there", consumerAt: "b", connector: {} },
  { reason: "a client further on", consumerAt: "c", connector: {} },
  { reason: "a static include", connector: { staticallyIncludedDestinations: [topic] } },
];

test.for(kinds.flatMap((kind) => reasons.map((reason) => ({ ...kind, ...reason }))))(
  "a new plain subscription gets the next message of a topic that is $kind and crosses for $reason",
  async ({ declared, settings, consumerAt, connector }) => {
    const config = line(declared, connector);
    Object.assign(config.brokers.b ?? {}, settings);
    // Without an onward link, nothing at b is known to want a statically included topic.
    if (!consumerAt) Object.assign(config.brokers.b ?? {}, { networkConnectors: [] });
    const net = await simulate(config, { startupMs: 0 });
    net.cloud.topics.create(existingArn);
    const client = consumerAt && (await consume(net, consumerAt, topic));
    await net.run(20 * 60_000);
    const plain = nativeSubscriber(net, "b", topic);
    net.publish("a", topic, ["next"]);
    await net.run(1_000);
    expect(plain.bodies()).toEqual(["next"]);
    if (client) expect(client.bodies()).toEqual(["next"]);
  },
);
