import { afterEach, expect, test, vi } from "vitest";
import { acquireDurable, removeDurable } from "../../../client/consumer/durable.ts";
import { connectionRows } from "../../../core/broker/state/rows.ts";
import { simulate } from "../../support/simulator/network.ts";
import { consume } from "../../support/simulator/shortcuts.ts";

const durable = { clientID: "app", subscriptionName: "audit" };

afterEach(() => vi.useRealTimers());

test.for([
  { state: "offline", requests: 5, code: "TIMEOUT" },
  { state: "in use", requests: 0, code: "SUBSCRIPTION_IN_USE" },
])(
  "sends $requests requests to a silent broker for a subscription that is $state",
  async ({ state, requests, code }) => {
    const net = await simulate({
      network: "test",
      brokers: { a: { region: "us-east-1", topics: ["news"] } },
    });
    const subscriber = await consume(net, "a", "topic://news", { durable });
    if (state === "offline") await subscriber.close();
    await net.run();
    vi.useFakeTimers({ now: net.now() });
    const { config, stateStore } = net.broker("a");
    const send = vi.fn();

    const failure = removeDurable({ config, stateStore, events: { send } }, durable).catch(
      (error) => error,
    );
    await vi.advanceTimersByTimeAsync(61_000);

    expect(await failure).toMatchObject({ code });
    expect(send).toHaveBeenCalledTimes(requests);
  },
);

test("names the subscriber's host and the wait after a crash, if a subscription is in use", async () => {
  const net = await simulate({
    network: "test",
    brokers: { a: { region: "us-east-1", topics: ["news"] } },
  });
  await consume(net, "a", "topic://news", { durable });
  const { config, stateStore } = net.broker("a");
  const rows = connectionRows(stateStore);
  const [holder = expect.fail("no connection")] = await rows.list();
  const second = net.connect("a");
  await second.consume("topic://news", { durable }).catch(() => {});
  await net.run(1_000);
  const stored = (await rows.read(holder.id)) ?? holder;
  await rows.write(holder.id, { ...stored.value, client: { host: "worker-7" } }, stored);
  const consumer = (await rows.read(second.connection))?.value.refused?.[0]?.consumer;
  vi.useFakeTimers({ now: net.now() });

  const context = { id: second.connection, config, stateStore, events: { send: vi.fn() } };
  const spec = { id: consumer, destination: "topic://news", durable };
  const failures = [
    acquireDurable(
      context as never,
      spec as never,
      { announce: async () => 0, repeatIfOverdue() {} },
      [],
    ),
    removeDurable(context, durable),
  ].map((request) => request.catch(({ message }) => message));
  await vi.advanceTimersByTimeAsync(15_000);
  for (const message of await Promise.all(failures))
    expect(message).toMatch(/in use by connection .* on worker-7 has ended .* three minutes/);
});

test.for([
  { refusalCount: 2, result: "granted" },
  { refusalCount: 9, result: "SUBSCRIPTION_IN_USE" },
])("gets $result after $refusalCount refusals from a slow broker", async (row) => {
  const net = await simulate({ network: "test", brokers: { a: { region: "us-east-1" } } });
  const { config, stateStore } = net.broker("a");
  const rows = connectionRows(stateStore);
  vi.useFakeTimers({ now: net.now() });
  let counter = 0;
  async function answer() {
    const refused = counter > row.refusalCount ? [] : [{ consumer: "c1", why: "it is taken" }];
    await rows.write("me", { counter, refused, consumers: [] } as never, await rows.read("me"));
  }
  async function announce() {
    setTimeout(answer, 11_000);
    return ++counter;
  }

  const result = acquireDurable(
    { id: "me", config, stateStore } as never,
    { id: "c1", destination: "topic://news", durable } as never,
    { announce, repeatIfOverdue() {} },
    [],
  ).then(
    () => "granted",
    ({ code }) => code,
  );
  await vi.advanceTimersByTimeAsync(70_000);

  expect(await result).toBe(row.result);
});
