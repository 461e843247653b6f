// A client with priorities or non-blocking redelivery settles its messages out of order.

import { expect, test } from "vitest";
import { numbered } from "../../client/fake-broker.ts";
import { soon } from "../jms/fake-gateway.ts";
import { startOpenWire } from "./start.ts";

test.for([false, true])(
  "a commit's range can span a message that was committed earlier (deferDeletes: %s)",
  async (deferDeletes) => {
    const { broker, client } = await startOpenWire({ deferDeletes });
    broker.enqueue(numbered(3));
    const consumer = await client.consume("queue://inputs");
    const messages = await Promise.all([consumer.next(), consumer.next(), consumer.next()]);
    for (const range of [messages.slice(1, 2), messages.toSpliced(1, 1)]) {
      const transactionId = client.begin();
      consumer.ack(range, "standard", transactionId);
      await client.commit(transactionId);
    }
    await soon(() => broker.queue.size).toBe(0);
  },
);

test("the gateway logs a rejected message that a later acknowledgement has deleted", async () => {
  const { client, listProblems } = await startOpenWire();
  const topic = await client.createTemporary(`temp-topic://${client.id}:1`);
  const subscriber = await client.consume(topic);
  for (const body of numbered(2)) await client.send(topic, body);
  const [failing, later] = await Promise.all([subscriber.next(), subscriber.next()]);
  subscriber.ack(later);
  subscriber.reject(failing, "it is invalid");
  await client.sync();
  expect(listProblems()).toEqual([expect.stringMatching(/discarded.*it is invalid/)]);
  expect(listProblems()[0]).toContain(failing.id);
});
