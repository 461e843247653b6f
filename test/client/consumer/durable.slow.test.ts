import { GetQueueUrlCommand, ReceiveMessageCommand } from "@aws-sdk/client-sqs";
import { describe, expect, test } from "vitest";
import { connectAdmin } from "../../../admin/index.ts";
import { type Client, UnrecoverableError } from "../../../client/index.ts";
import { eventually, longWait } from "../../support/eventually.ts";
import { runsReleaseTests } from "../../support/release-only.ts";
import { twoRegions, useNetwork } from "../test-network.ts";

const declaredConsumer = {
  destination: "topic://quotes",
  clientID: "ledger",
  subscriptionName: "plain",
};
const { clients, connectTo, env } = useNetwork(
  twoRegions({
    consumers: [declaredConsumer],
    topics: ["ticks.fifo"],
    destinationPolicies: [
      { destination: "topic://poison", redeliveryPolicy: { maximumRedeliveries: 0 } },
    ],
  }),
);

function connectAsBilling(broker: string) {
  return connectTo(broker, [], "billing");
}

/** Opens a durable subscription and collects its message bodies in `texts`. */
async function subscribe(connection: Client, topic: string, subscriptionName: string) {
  const texts: string[] = [];
  const subscriber = await connection.subscribeDurable(
    topic,
    subscriptionName,
    ({ text }) => void texts.push(text),
  );
  await connection.ready({ timeout: longWait.timeout });
  return { texts, subscriber };
}

describe("a durable subscription", () => {
  test("keeps local and remote messages while its subscriber is offline", async () => {
    const [us, eu] = [await connectTo("us"), await connectAsBilling("eu")];
    await subscribe(eu, "prices", "audit");
    await eu.close();
    await us.publish("prices", "abroad");
    await (await connectTo("eu")).publish("prices", "here");
    const { texts } = await subscribe(await connectAsBilling("eu"), "prices", "audit");
    await eventually(() => texts.toSorted()).toEqual(["abroad", "here"]);
    await us.publish("prices", "now");
    await eventually(() => texts.toSorted()).toEqual(["abroad", "here", "now"]);
  });

  test.runIf(runsReleaseTests)(
    "reports the copy at the broker that its subscriber left, and moves it",
    async () => {
      const [us, eu] = [await connectTo("us"), await connectAsBilling("eu")];
      const { subscriber } = await subscribe(eu, "moves", "moved");
      await subscriber.close();
      const bodies = ["0", "1", "2", "3", "4"];
      for (const body of bodies) await us.publish("moves", body);
      const admin = await connectAdmin({ network: "test", broker: "us", env: env("us") });
      const listDurables = async () =>
        (await admin.listDurables({ destination: "topic://moves" })).items;
      await eventually(listDurables).toMatchObject([{ state: "offline", depth: { waiting: 5 } }]);

      const problems: Error[] = [];
      const { texts } = await subscribe(
        await connectTo("us", problems, "billing"),
        "moves",
        "moved",
      );
      expect(problems).toMatchObject([{ code: "DURABLE_LEFT_BEHIND", broker: "eu", messages: 5 }]);
      expect(problems[0]?.message).toContain("spanmq durable move --from eu --to us billing moved");

      const request = { clientID: "billing", subscriptionName: "moved", settleMs: 0 };
      await expect(admin.moveDurable({ ...request, from: "us", to: "eu" })).rejects.toMatchObject({
        code: "SUBSCRIPTION_IN_USE",
      });
      expect(await admin.moveDurable({ ...request, from: "eu", to: "us" })).toEqual({ moved: 5 });
      await eventually(() => texts.toSorted()).toEqual(bodies);
      expect(await listDurables()).toMatchObject([{ broker: "us" }]);
    },
  );

  test.runIf(runsReleaseTests)(
    "rejects a second subscriber until the first has closed",
    async () => {
      const [first, second] = [await connectAsBilling("eu"), await connectAsBilling("eu")];
      const { subscriber } = await subscribe(first, "rates", "owner");
      await expect(subscribe(second, "rates", "owner")).rejects.toThrow(
        `durable subscription owner of client billing is in use by connection ${first.id}: close its subscriber first`,
      );
      await subscriber.close();
      const { texts } = await subscribe(second, "rates", "owner");
      await first.publish("rates", "m");
      await eventually(() => texts).toEqual(["m"]);
    },
  );

  test.runIf(runsReleaseTests)(
    "keeps its backlog when it was stored under a capitalised scheme",
    async () => {
      const eu = await connectAsBilling("eu");
      await (await subscribe(eu, "topic://Topic://legacy", "legacy")).subscriber.close();
      await eu.publish("topic://Topic://legacy", "kept");
      const { texts } = await subscribe(eu, "Topic://legacy", "legacy");
      await eventually(() => texts).toEqual(["kept"]);
    },
  );

  test.runIf(runsReleaseTests)(
    "can be unsubscribed only after its subscriber has closed",
    async () => {
      const eu = await connectAsBilling("eu");
      const { subscriber } = await subscribe(eu, "news", "reader");
      await expect(eu.unsubscribe("reader")).rejects.toThrow(
        `in use by connection ${eu.id}: close its subscriber first`,
      );
      await subscriber.close();
      await eu.publish("news", "gathered");
      await eu.unsubscribe("reader");
      await expect(eu.unsubscribe("reader")).rejects.toThrow(
        "broker eu has no durable subscription reader of client billing",
      );
    },
  );

  test.for([
    {
      rule: "without a client id",
      clientID: undefined,
      name: "audit",
      says: "give connect a clientID",
    },
    {
      rule: "without a name",
      clientID: "billing",
      name: "",
      says: 'subscriptionName "" must have 1 to 100 characters',
    },
    {
      rule: "with a client id that is too long",
      clientID: "x".repeat(101),
      name: "audit",
      says: "must have 1 to 100 characters",
    },
  ])("is rejected $rule", async ({ clientID, name, says }) => {
    const eu = await connectTo("eu", [], clientID);
    await expect(eu.subscribeDurable("prices", name, () => {})).rejects.toThrow(says);
    await expect(eu.unsubscribe(name)).rejects.toThrow(says);
  });

  test("keeps local and remote messages for a declared plain SDK consumer", async () => {
    const [eu, { sqs }] = [await connectTo("eu"), clients("us")];
    await eu.subscribe("quotes", () => {});
    await eu.ready({ timeout: longWait.timeout });
    await eu.publish("quotes", "1.08");
    const { QueueUrl = "" } = await sqs.send(
      new GetQueueUrlCommand({ QueueName: "spanmq-test-us-s-durable-ledger-plain-quotes" }),
    );
    const bodies: unknown[] = [];
    await eventually(async () => {
      const { Messages = [] } = await sqs.send(new ReceiveMessageCommand({ QueueUrl }));
      bodies.push(...Messages.map(({ Body = "" }) => JSON.parse(Body)));
      return bodies;
    }).toMatchObject([{ Type: "Notification", Message: "1.08" }]);
  });

  test("cannot include a queue", async () => {
    const eu = await connectAsBilling("eu");
    await expect(eu.subscribeDurable("prices,queue://orders", "mixed", () => {})).rejects.toThrow(
      "only topics have durable subscriptions",
    );
  });
});

describe("a shared subscription", () => {
  const openAdmin = () => connectAdmin({ network: "test", broker: "us", env: env("us") });

  test("gives each group of a FIFO topic to its members in order, and is listed and deleted", async () => {
    const members = [await connectTo("us"), await connectTo("us")];
    const texts: string[] = [];
    const subscribers = await Promise.all(
      members.map((member) =>
        member.subscribeDurable("ticks.fifo", "workers", ({ text }) => void texts.push(text), {
          shared: true,
        }),
      ),
    );
    await members[0]?.ready({ timeout: longWait.timeout });
    const bodies = ["0", "1", "2", "3", "4", "5"];
    for (const body of bodies) await members[0]?.publish("ticks.fifo", body, { groupId: "g" });
    await eventually(() => texts).toEqual(bodies);

    const [admin, query] = [await openAdmin(), { destination: "topic://ticks.fifo" }];
    const key = { clientID: "", subscriptionName: "workers" };
    expect((await admin.listDurables(query)).items).toMatchObject([
      { ...key, state: "online", members: 2 },
    ]);
    await expect(admin.deleteDurable({ ...key, broker: "us" })).rejects.toMatchObject({
      code: "SUBSCRIPTION_IN_USE",
    });
    await Promise.all(subscribers.map((subscriber) => subscriber.close()));
    await members[0]?.unsubscribe("workers");
    expect((await admin.listDurables(query)).items).toEqual([]);
  });

  test.runIf(runsReleaseTests)(
    "has a dead letter that why finds by the id that publish returned",
    async () => {
      const [us, admin] = [await connectTo("us"), await openAdmin()];
      const destination = "topic://rejected";
      const reject = () => Promise.reject(new UnrecoverableError("bad"));
      await us.subscribeDurable(destination, "strict", reject, { shared: true });
      await us.ready({ timeout: longWait.timeout });
      const id = await us.publish(destination, "m");
      const list = () => admin.listDeadLetters({ broker: "us", destination });
      await eventually(list).toMatchObject([{ id }]);
      await eventually(async () =>
        (await admin.whyMessage({ destination, id })).brokers.flatMap(({ findings }) => findings),
      ).toMatchObject([{ code: "dead-lettered" }]);
      const letters = await list();
      await admin.deleteDeadLetters({ broker: "us", ids: letters.map((letter) => letter.id) });
    },
  );

  test.runIf(runsReleaseTests)(
    "returns a dead letter to a remaining member of a non-durable one",
    async () => {
      const [first, second, admin] = [
        await connectTo("us"),
        await connectTo("us"),
        await openAdmin(),
      ];
      const options = { shared: "cache" };
      await first.subscribe("poison", () => Promise.reject(new Error("bad")), options);
      await first.ready({ timeout: longWait.timeout });
      await first.publish("poison", "m");
      await eventually(() => admin.listDeadLetters({ broker: "us" })).toMatchObject([
        { originalDestination: "topic://poison" },
      ]);
      const texts: string[] = [];
      await second.subscribe("poison", ({ text }) => void texts.push(text), options);
      await first.close();
      await admin.redrive({ broker: "us" });
      await eventually(() => texts).toEqual(["m"]);
      const query = { destination: "topic://poison" };
      expect((await admin.listDurables(query)).items).toEqual([]);
      await eventually(async () => (await admin.listConsumers(query)).items).toMatchObject([
        options,
      ]);
    },
  );
});
