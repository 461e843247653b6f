import { expect, onTestFinished, test } from "vitest";
import { type Client, connect, type SubscribeOptions } from "../../client/index.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "./enforced-account.ts";

type Options = SubscribeOptions<undefined, boolean>;

const { stacks } = prepareNetwork({
  brokers: { us: { region: "us-east-1", topics: ["prices", "news"] } },
});
const selector = "n > 0";
const refusal = { code: "SUBSCRIPTION_IN_USE", message: expect.stringContaining("would delete") };

function ignore(): void {}

async function startBroker(): Promise<(hasFailover?: boolean) => Promise<Client>> {
  const us = (await startVirtualNetwork(stacks, { settleMs: 0 })).locate("us");
  const options = { network: "shop", clientID: "app", onProblem: ignore };
  return async (hasFailover) => {
    const client = await (hasFailover
      ? connect({ ...options, brokers: [us] })
      : connect({ ...options, ...us }));
    onTestFinished(() => client.close());
    return client;
  };
}

test.for<{ change: string; after: Options; topic?: string; hasFailover?: true }>([
  { change: "a wider selector", after: {} },
  { change: "another topic", after: { selector }, topic: "news" },
  { change: "noLocal", after: { selector, noLocal: true } },
  { change: "a shared subscription's selector", after: { shared: true } },
  { change: "a selector under failover", after: {}, hasFailover: true },
])("refuses $change, and keeps the backlog", async ({ after, topic = "prices", hasFailover }) => {
  const client = await (await startBroker())(hasFailover);
  const before = { selector, shared: after.shared ?? false };
  const first = await client.subscribeDurable("prices", "a", ignore, before);
  await client.ready();
  await first.close();
  await client.publish("prices", "kept", { properties: { n: 1 } });
  await sleep(15_000);
  await expect(client.subscribeDurable(topic, "a", ignore, after)).rejects.toMatchObject(refusal);

  const texts: unknown[] = [];
  const second = await client.subscribeDurable(
    "prices",
    "a",
    ({ text }) => texts.push(text),
    before,
  );
  await sleep(5_000);
  expect(texts).toEqual(["kept"]);

  await second.close();
  await client.unsubscribe("a");
  await client.subscribeDurable(topic, "a", ignore, after);
});

test("refuses the later of two versions that start together, even if the earlier then stops", async () => {
  const open = await startBroker();
  const clients = [await open(), await open()];
  const results = await Promise.allSettled(
    clients.map(async (client, index) => {
      await client.subscribeDurable("prices", "a", ignore, { selector: `n > ${index}` });
      await sleep(5_000);
      await client.close();
    }),
  );
  expect(results.filter(({ status }) => status === "rejected")).toMatchObject([
    { reason: refusal },
  ]);
});
