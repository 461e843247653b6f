import { expect, test } from "vitest";
import { createAdmin } from "../../admin/connect.ts";
import { connectionRows, durableRows } from "../../core/broker/state/rows.ts";
import { createFakeBroker, region, toNetwork } from "./fake-broker.ts";

const durable = { clientID: "audit", subscriptionName: "all" };
const consumer = { id: "1", destination: "topic://prices", priority: 0, durable };

test.for<[string, string | undefined, number, string[] | undefined]>([
  ["is offline with a backlog", undefined, 307, ["durables", "topic://prices", "--broker", "a"]],
  [
    "has moved to another broker",
    "b",
    307,
    ["durable", "move", "--from", "a", "--to", "b", "audit", "all"],
  ],
  ["is offline and empty", undefined, 0, undefined],
  ["is online with a backlog", "a", 307, undefined],
])("checks a durable subscription that %s", async ([, subscriberAt, waiting, command]) => {
  const input = { network: "n", brokers: { a: { region }, b: { region } } };
  const respond = ({ QueueUrl }: { QueueUrl: string }) => ({
    Attributes: { ApproximateNumberOfMessages: QueueUrl.includes("-a-s-") ? waiting : 0 },
  });
  const brokers = ["a", "b"].map((name) => createFakeBroker(input, name, respond));
  for (const { config, stateStore } of brokers) {
    const isSubscriber = config.broker === subscriberAt;
    if (isSubscriber || config.broker === "a")
      await durableRows(stateStore).write(
        "id",
        { consumer, takenBy: "c", madeAt: 1 } as never,
        undefined,
      );
    const connection = {
      connection: "c",
      phase: "live",
      leaseUntil: Date.now() + 180_000,
      consumers: [consumer],
      ownQueues: [],
    };
    if (isSubscriber) await connectionRows(stateStore).write("c", connection as never, undefined);
  }
  const { healthy, problems } = await createAdmin(toNetwork(brokers)).status();
  const message = expect.stringContaining(
    "audit:all to topic://prices at a is offline and holds 307",
  );
  expect(problems).toMatchObject(
    command ? [{ severity: "warning", broker: "a", message, command }] : [],
  );
  expect(healthy).toBe(true);
});
