import { describe, expect, test, vi } from "vitest";
import type { Broker } from "../../../gateway/jms/broker.ts";
import { soon, startGateway } from "./fake-gateway.ts";
import { acceptIn, type JmsClient } from "./jms-client.ts";

const name = "qpid-jms:receiver:ID:app:1:1:1:orders";

/** Qpid JMS drains its consumers before it rolls back. The connection is cut during that drain. */
async function cutDuringRollback(product = "QpidJMS") {
  const gateway = await startGateway();
  const connect = () => gateway.connect(undefined, product);
  const countConsumers = () =>
    [...gateway.service.connections].flatMap(({ receivers }) => [...receivers]).length;
  async function cut(client: JmsClient) {
    client.connection.socket.end();
    await soon(countConsumers).toBe(0);
  }
  gateway.broker.enqueue(["one"]);
  const client = await connect();
  const transactionId = await (await client.createCoordinator()).begin();
  const consumer = await client.createConsumer("orders", { name, credit: 5 });
  await acceptIn(transactionId, await consumer.take(1));
  // As after a recent send, an ordinary drain waits for a message. No pause of the process ends it.
  const { recentSends } = gateway.service.broker as Broker;
  vi.spyOn(recentSends, "getRemainingMs").mockReturnValue(60_000);
  consumer.receiver.drain_credit();
  await new Promise(setImmediate);
  await cut(client);
  return { connect, cut };
}

describe("a Qpid JMS link whose connection was cut during a rollback", () => {
  test("gets no message until it has repeated its drain, because it would discard them", async () => {
    const { connect } = await cutDuringRollback();
    const restored = await (await connect()).createConsumer("orders", { name, credit: 5 });
    await restored.drain();
    expect(restored.bodies()).toEqual([]);
    restored.receiver.add_credit(1);
    expect((await restored.take(1)).message.body).toBe("one");
  });

  test("is still protected after a second cut", async () => {
    const { connect, cut } = await cutDuringRollback();
    const second = await connect();
    await second.createConsumer("orders", { name, credit: 0 });
    await cut(second);
    const restored = await (await connect()).createConsumer("orders", { name, credit: 5 });
    await restored.drain();
    expect(restored.bodies()).toEqual([]);
  });

  test("gets its messages after a second if it repeats no drain", async () => {
    const { connect } = await cutDuringRollback();
    const client = await connect();
    const attachedAt = Date.now();
    const restored = await client.createConsumer("orders", { name, credit: 5 });
    expect((await restored.take(1)).message.body).toBe("one");
    expect(Date.now() - attachedAt).toBeGreaterThan(900);
  });

  test.for([
    ["another link", "QpidJMS", "other"],
    ["a link of another client library", "rhea", name],
  ] as const)("does not delay %s", async ([, product, linkName]) => {
    const { connect } = await cutDuringRollback(product);
    const other = await (await connect()).createConsumer("orders", { name: linkName, credit: 5 });
    await other.drain();
    expect(other.bodies()).toEqual(["one"]);
  });
});
