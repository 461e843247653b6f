import { afterAll, expect, onTestFinished, test } from "vitest";
import { startNetwork } from "../../../local/network.ts";
import { connectOpenWire } from "../../support/openwire-client.ts";
import { failure } from "./start.ts";

const topics = ["forwards", "backwards"];
const network = await startNetwork(
  { network: "shop", brokers: { us: { region: "us-east-1", topics } } },
  { gateway: { openwirePort: 0 } },
);
afterAll(() => network.stop());

async function subscribe(topic: string) {
  const port = Number(new URL(network.openwireUrls.us ?? "").port);
  const client = await connectOpenWire(port, { clientId: topic });
  onTestFinished(() => client.crash());
  const subscriber = await client.consume(`topic://${topic}`, { subscriptionName: "s" });
  const takeThree = () => Promise.all([subscriber.next(), subscriber.next(), subscriber.next()]);
  return { client, subscriber, takeThree };
}

// Priorities, a non-blocking redelivery and a failed DUPS_OK listener all cause such ranges.
test.for([
  ["forwards", 0, 2],
  ["backwards", 2, 0],
] as const)(
  "a durable subscription keeps every message of a range that runs %s and skips one",
  async ([topic, first, last]) => {
    const { client, takeThree, subscriber } = await subscribe(topic);
    for (const body of ["m0", "m1", "m2"]) await client.send(`topic://${topic}`, body);
    const messages = await takeThree();
    subscriber.ack([messages[first], messages[last]]);
    await client.sync();
    expect(client.errors).toMatchObject([failure("JMSException", "2 messages that spans 3")]);
    await client.close();

    const kept = await (await subscribe(topic)).takeThree();
    expect(kept.map(({ text }) => text).sort()).toEqual(["m0", "m1", "m2"]);
  },
);
