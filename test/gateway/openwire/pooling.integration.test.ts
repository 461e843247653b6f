import { expect, test } from "vitest";
import { Refusal } from "../../../gateway/errors.ts";
import type { OpenWireClient } from "../../support/openwire-client.ts";
import { soon } from "../jms/fake-gateway.ts";
import { failure, startOpenWire } from "./start.ts";

const shop = { username: "shop", password: "a long password" };
const reader = { username: "reader", password: "another long password", consume: [">"] };

/** Does what an application server's pool does between two uses of a connection. */
async function reuse(client: OpenWireClient, fields: object): Promise<void> {
  const connectionId = { type: "ConnectionId", value: client.id } as const;
  await client.request({ type: "RemoveInfo", objectId: connectionId, lastDeliveredSequence: -1 });
  await client.request({ type: "ConnectionInfo", connectionId, ...fields });
}

test("a pooled connection is used again, also at maxConnections", async () => {
  const { client, broker, service } = await startOpenWire({ limits: { maxConnections: 2 } });
  for (const body of ["a", "b", "c"]) {
    await reuse(client, { clientId: "billing" });
    await client.send("orders", body);
  }
  broker.enqueue(["d"]);

  expect(broker.sentBodies).toEqual(["a", "b", "c"]);
  expect((await (await client.consume("orders")).next()).text).toBe("d");
  // The other connection is the AMQP client's.
  await soon(() => service.connections.size).toBe(2);
  client.crash();
  await soon(() => service.connections.size).toBe(1);
});

test("each use of a pooled connection has its own login", async () => {
  const { client } = await startOpenWire({ users: [shop, reader] });
  await reuse(client, reader);
  await expect(client.send("orders", "a")).rejects.toThrow("reader may not send");
  await expect(reuse(client, { ...shop, password: "wrong" })).rejects.toThrow("wrong username");
  await client.closed;
});

test("a socket carries only one connection at a time", async () => {
  const { client } = await startOpenWire();
  const connectionId = { type: "ConnectionId", value: "ID:second" } as const;
  await expect(client.request({ type: "ConnectionInfo", connectionId })).rejects.toMatchObject(
    failure("JMSException", "only one connection"),
  );
});

test("a login behind the end of its socket does not keep the gateway from stopping", async () => {
  const { client, listener, service } = await startOpenWire({ users: [shop] });
  const connectionId = { type: "ConnectionId", value: client.id } as const;
  await client.request({ type: "RemoveInfo", objectId: connectionId, lastDeliveredSequence: -1 });

  client.write({ type: "ConnectionInfo", connectionId, ...shop });
  client.write({ type: "ShutdownInfo" });
  listener.suspend(new Refusal("unavailable", "the broker is down"));

  await soon(() => [listener.connectionCount, service.connections.size]).toEqual([0, 0]);
});
