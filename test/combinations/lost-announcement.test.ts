import { expect, onTestFinished, test } from "vitest";
import { type Client, connect } from "../../client/index.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "./enforced-account.ts";

const region = "us-east-1";
const { stacks } = prepareNetwork({
  brokers: { us: { region, queues: ["jobs"], topics: ["prices"] } },
});

async function startBroker({ hasFailover = false } = {}) {
  const aws = await startVirtualNetwork(stacks, { settleMs: 0 });
  const us = aws.locate("us");
  const options = { network: "shop", clientID: "app", onProblem: () => {} };
  const client = await (hasFailover
    ? connect({ ...options, brokers: [us] })
    : connect({ ...options, ...us }));
  onTestFinished(() => client.close());
  const announcements = { sent: 0, toLose: 0 };
  // SQS accepts a lost announcement. Control does not see it, as after a crashed invocation.
  aws.interfere(({ operation, input }) => {
    const isAnnouncement = /"event\W+connection\W/.test(JSON.stringify(input));
    if (!operation.startsWith("SendMessage") || !isAnnouncement) return undefined;
    if (!JSON.stringify(input).includes(client.id)) return undefined;
    announcements.sent += 1;
    if (announcements.toLose === 0) return undefined;
    announcements.toLose -= 1;
    return { MessageId: "lost", Successful: input.Entries ?? [], Failed: [] };
  });
  return { client, announcements };
}

async function subscribe(client: Client) {
  await client.subscribe("prices", () => {});
  await client.ready();
}

test.for([
  { call: "ready", wait: subscribe },
  { call: "ready with failover", wait: subscribe, hasFailover: true },
  { call: "subscribeDurable", wait: (client) => client.subscribeDurable("prices", "a", () => {}) },
  { call: "createTemporaryQueue", wait: (client) => client.createTemporaryQueue() },
] satisfies { call: string; wait(client: Client): unknown; hasFailover?: true }[])(
  "$call succeeds although an announcement is lost",
  async ({ wait, hasFailover }) => {
    const { client, announcements } = await startBroker({ hasFailover });
    announcements.toLose = 1;
    const startedAt = Date.now();
    await wait(client);
    expect(announcements).toEqual({ sent: 2, toLose: 0 });
    // After a minute on the virtual clock, the lease renewal would replace the announcement.
    expect(Date.now() - startedAt).toBeLessThan(45_000);
  },
);

test("ready succeeds although a lease renewal is lost", async () => {
  const { client, announcements } = await startBroker();
  await subscribe(client);
  announcements.toLose = 1;
  while (announcements.toLose > 0) await sleep(100);
  await expect(client.ready({ timeout: 30_000 })).resolves.toBeUndefined();
});

test("a client repeats no announcement that control has processed", async () => {
  const { client, announcements } = await startBroker();
  await client.consume("undeclared.fifo", () => {});
  await expect(client.ready({ timeout: 40_000 })).rejects.toThrow("not created on first use");
  expect(announcements.sent).toBe(1);
});
