import rhea, { type Delivery, type Message, type Sender } from "rhea";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { amqpSource, amqpTarget } from "../../../bridge/providers/amqp/provider.ts";
import { aContext, aTargetMessage, receiveExactly } from "./builders.ts";
import { fakeLogin as credentials, startFakeBroker } from "./fake-broker.ts";

const fromOpenWire = {
  body: "a",
  message_annotations: { "x-opt-jms-dest": rhea.types.wrap_byte(0) },
};

function declare(delivery: Delivery): void {
  delivery.update(true, rhea.types.wrap_described([Buffer.from("transaction")], 0x33));
}

/** `denied` is a Classic that refuses temporary queues. */
async function startClassic(transformer: string, waiting?: Message) {
  const { url, events } = await startFakeBroker({ properties: { product: "ActiveMQ" } });
  const stored: string[] = [];
  // rhea warns that it does not know transaction coordinators.
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  onTestFinished(() => warn.mockRestore());
  let temporary: Sender | undefined;
  events.removeAllListeners("sender_open");
  events.on("sender_open", ({ sender }) => {
    if (sender.source.dynamic && transformer === "denied")
      return sender.close({ condition: "amqp:unauthorized-access", description: "Not allowed" });
    if (sender.source.dynamic) temporary = sender;
    else if (waiting) sender.send(waiting);
    sender.set_source({ address: sender.source.address ?? "temporary" });
  });
  events.on("message", ({ receiver, delivery, message }) => {
    // A transaction's commands have no target address. An empty one begins the transaction.
    if (!receiver.target?.address)
      return message.body.length ? delivery.accept() : declare(delivery);
    const id = transformer === "jms" ? { message_id: "ID:1" } : {};
    if (receiver.target.address === "temporary") temporary?.send({ ...message, ...id });
    else stored.push(receiver.target.address);
    delivery.accept();
  });
  return { options: { url, destination: "q", credentials }, stored };
}

describe("Classic's transformer", () => {
  test.for([
    ["jms", /^$/],
    ["native", /raw AMQP.*transport.transformer=jms/],
    ["denied", /could not check.*Not allowed/],
  ] as const)("a target warns at most once, and still sends: %s", async ([transformer, text]) => {
    const { options, stored } = await startClassic(transformer);
    const reportWarning = vi.fn();
    const provider = amqpTarget(options);
    for (const _ of [1, 2]) {
      const target = await provider.connect(aContext({ reportWarning }));
      expect(await target.send([aTargetMessage()])).toEqual([{ status: "accepted" }]);
      await target.close();
    }
    expect(stored).toEqual(["q", "q"]);
    expect(reportWarning.mock.calls.length).toBeLessThan(2);
    expect(reportWarning.mock.calls.join()).toMatch(text);
  });

  test.for([
    { transformer: "jms", producer: "OpenWire", isMoved: true },
    { transformer: "native", producer: "OpenWire", isMoved: false },
    { transformer: "denied", producer: "OpenWire", isMoved: false },
    { transformer: "native", producer: "AMQP", isMoved: true },
  ])(
    "$transformer moves a dead letter from $producer: $isMoved",
    async ({ transformer, producer, isMoved }) => {
      const message = producer === "OpenWire" ? fromOpenWire : { body: "a" };
      const { options, stored } = await startClassic(transformer, message);
      const reportWarning = vi.fn();
      const source = await amqpSource(options).connect(aContext({ reportWarning }));
      onTestFinished(() => source.close());
      for (const delivery of await receiveExactly(source, 1))
        expect(await source.deadLetter?.(delivery, { reason: "echo", detail: "" })).toBe(isMoved);
      expect(stored).toEqual(isMoved ? ["ActiveMQ.DLQ"] : []);
      expect(reportWarning.mock.calls.join().includes("stay at the source")).toBe(!isMoved);
    },
  );
});

test.for([
  ["queue://w.#", 1],
  ["queue://w.*.eu", 1],
  ["queue://w.eu", 0],
  ["queue://w.#::all", 0],
  ["topic://w.#", 0],
] as const)("an Artemis source %s gives %i warnings", async ([destination, count]) => {
  const { url } = await startFakeBroker({ properties: { product: "apache-activemq-artemis" } });
  const reportWarning = vi.fn();
  const provider = amqpSource({ url, destination, credentials });
  for (const _ of [1, 2]) await (await provider.connect(aContext({ reportWarning }))).close();
  expect(reportWarning.mock.calls).toEqual(Array(count).fill([expect.stringContaining("copies")]));
});

test("says why the broker's dead-letter queue refused a copy", async () => {
  const { url, events } = await startFakeBroker();
  events.once("sendable", ({ sender }) => sender.send({ body: "a" }));
  events.on("message", ({ delivery }) =>
    delivery.reject({ condition: "amqp:unauthorized-access" }),
  );
  const reportWarning = vi.fn();
  const provider = amqpSource({ url, destination: "q", credentials });
  const source = await provider.connect(aContext({ reportWarning }));
  onTestFinished(() => source.close());
  for (const delivery of await receiveExactly(source, 1))
    await source.deadLetter?.(delivery, { reason: "echo", detail: "" });
  expect(reportWarning.mock.calls.join()).toMatch(/DLQ stay at the source.*unauthorized-access/);
});
