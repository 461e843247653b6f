import { expect, test } from "vitest";
import { advance, FakeBroker, useFakeClock } from "../fake-broker.ts";

useFakeClock();

function ignore(): void {}

test.for([
  { options: { shared: true }, says: "shared true must be the subscription's name" },
  { options: { shared: "" }, says: "must be the subscription's name" },
  { options: { shared: "x".repeat(101) }, says: "must have 1 to 100 characters" },
  { options: { shared: "cache", noLocal: true }, says: "cannot have noLocal" },
  { options: { shared: "cache", priority: 1 }, says: "cannot have a priority" },
  { options: { shared: "cache" }, topic: "a,queue://b", says: "cannot be shared" },
])("subscribe refuses $options: $says", async ({ options, topic = "a", says }) => {
  const { connection, events } = new FakeBroker();
  await expect(connection.subscribe(topic, ignore, options as never)).rejects.toThrow(says);
  expect(events).toEqual([]);
});

test.for([
  { options: { shared: "cache" }, says: "must be true or false" },
  { options: { shared: true, noLocal: true }, says: "cannot have noLocal" },
  { options: { shared: false }, says: "give connect a clientID" },
])("subscribeDurable refuses $options", async ({ options, says }) => {
  const { connection, events } = new FakeBroker();
  const subscribing = connection.subscribeDurable("a", "name", ignore, options as never);
  await expect(subscribing).rejects.toThrow(says);
  expect(events).toEqual([]);
});

test("a member polls the new queue when its non-durable subscription has started again", async () => {
  const broker = new FakeBroker();
  let madeAt = 111;
  async function read(kind: string): Promise<object | undefined> {
    const event = broker.events.at(-1);
    if (kind !== "connection" || event?.event !== "connection") return undefined;
    const consumers = event.state.consumers.map((consumer) => ({ ...consumer, madeAt }));
    return { value: { ...event.state, consumers } };
  }
  const polled = new Set<string | undefined>();
  const send: FakeBroker["send"] = (command, options) => {
    polled.add(command.input.QueueUrl);
    return broker.send(command, options);
  };
  Object.assign(broker.context, {
    stateStore: { ...broker.context.stateStore, read },
    receiveSqs: { send },
  });

  await broker.connection.subscribe("a", ignore, { shared: "cache" });
  await advance(70_000);
  const [original, ...others] = polled;
  expect(others).toEqual([]);
  madeAt = 222;
  await advance(60_000);
  polled.clear();
  await advance(30_000);
  expect(polled.size).toBe(1);
  expect(polled).not.toContain(original);
  await Promise.all([broker.connection.close(), advance(5_000)]);
  expect(broker.problems).toEqual([]);
});
