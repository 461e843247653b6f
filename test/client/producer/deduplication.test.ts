import { beforeEach, describe, expect, test } from "vitest";
import { decodeIngress } from "../../../core/message/decode/decode.ts";
import { aRecord } from "../../support/a-message.ts";
import { sha256 } from "../../support/hash.ts";
import { createRegions, settle } from "../failover/fake-regions.ts";
import { FakeBroker, useFakeClock } from "../fake-broker.ts";

useFakeClock();
let broker: FakeBroker;
beforeEach(() => {
  broker = new FakeBroker();
});
const options = { deduplicationId: "order-17" };

/** Returns the id that a broker gives a sent message. */
function readBrokerId({ MessageAttributes = {} }: FakeBroker["sent"][number]) {
  const attributes = Object.fromEntries(
    Object.entries(MessageAttributes).map(([name, { StringValue = "" }]) => [
      name,
      { type: "String", value: StringValue },
    ]),
  );
  const { config, verify } = broker.context;
  const context = { self: config.broker, hash: sha256, verify };
  const arrival = decodeIngress(aRecord({ attributes }), context);
  return arrival.arrival === "message" ? arrival.message.id : arrival;
}

describe("deduplicationId", () => {
  test.for([
    ["send", "jobs"],
    ["send", "queue://a.fifo"],
    ["send", "queue://b, a?consumer.exclusive=true"],
    ["publish", "news"],
    ["publish", "topic://a.fifo"],
  ] as const)("%s to %s returns the id that the broker assigns", async ([method, name]) => {
    const sends = ["a", "b"].map((body) => broker.connection[method](name, body, options));
    const [first, second] = await settle(Promise.all(sends));
    expect([second, ...broker.sent.map(readBrokerId)]).toEqual([first, first, first]);
    expect(broker.calls.filter(({ action }) => action.startsWith("Publish"))).toEqual([]);
  });

  test("keeps later messages of a FIFO topic on the same route", async () => {
    const { publish } = broker.connection;
    await settle(Promise.all([publish("a.fifo", "1", options), publish("a.fifo", "2")]));
    expect(broker.calls).toEqual(["1", "2"].map((n) => ({ action: "SendMessage", bodies: [n] })));
  });

  test.for(["", 17, "x".repeat(257)])("refuses %.20j", async (deduplicationId) => {
    const send = broker.connection.send("jobs", "a", { deduplicationId } as never);
    await expect(send).rejects.toThrow("must be a string of 1 to 256 characters");
  });

  test("refuses a destination whose audit is off", async () => {
    const destinationPolicies = [{ destination: "queue://b", enableAudit: false }];
    Object.assign(broker.context.config, { destinationPolicies });
    await expect(broker.connection.send("a,b", "a", options)).rejects.toThrow(
      "turned off for queue://b",
    );
    expect(broker.sent).toEqual([]);
  });

  test("keeps its message id after a failover", async () => {
    const { a, connect, listReports } = createRegions();
    const connection = await connect();
    const id = await settle(connection.send("jobs", "a", options));
    a.isDown = true;
    expect(await settle(connection.send("jobs", "a", options))).toBe(id);
    expect(listReports("SEND_IN_DOUBT")[0]?.message).toContain("a copy with the same id");
  });
});
