// The calls whose answer depends on a broker. `test/local/fake-parity.test.ts` has the client's own checks.
import { describe, expect, onTestFinished, test } from "vitest";
import { type Client, connect, type SpanMqErrorCode, transact } from "../../client/index.ts";
import { createFakeConnection } from "../../local/fake/connection.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "./enforced-account.ts";

type Step = (connection: Client) => Promise<unknown>;

const region = "us-east-1";
const { stacks } = prepareNetwork({ brokers: { us: { region, queues: ["q"], topics: ["t"] } } });
const ignore = () => {};
const foreign = (kind: string) => `temp-${kind}://ID:us:other:1`;
const durable =
  (options = {}): Step =>
  (c) =>
    c.subscribeDurable("t", "s", ignore, options);
const shared =
  (options = {}): Step =>
  (c) =>
    c.subscribe("t", ignore, { shared: "s", ...options });
const closed =
  (step: Step): Step =>
  async (c) =>
    ((await step(c)) as { close(): Promise<void> }).close();
const unsubscribe: Step = (c) => c.unsubscribe("s");
const commit =
  (options: object): Step =>
  (connection) =>
    transact(ignore, { table: "once", connection, id: "r-1", ...options });
const consumeTemporary =
  (suffix: string, options = {}): Step =>
  async (c) =>
    c.consume((await c.createTemporaryQueue()).name + suffix, ignore, options);
const selector = "a = 1";

/** Makes a call from a handler that is still running when its connection starts to close. */
const whileClosing =
  (step: Step): Step =>
  async (c) => {
    const { promise, resolve } = Promise.withResolvers<unknown>();
    await c.consume("q", async () => {
      void c.close();
      await new Promise((next) => setImmediate(next));
      const result = step(c);
      resolve(result);
      await result.catch(ignore);
    });
    if ("deliver" in c) void (c as ReturnType<typeof openFake>).deliver("q", { body: "m" });
    else await c.send("q", "m");
    return promise;
  };

/** Each list of steps, under the code of its last step. The other steps succeed. */
const cases: Partial<Record<SpanMqErrorCode | "nothing", Record<string, Step[]>>> = {
  nothing: {
    "subscribing again after a close": [closed(durable()), durable()],
    "unsubscribing after a close": [closed(durable()), unsubscribe],
    "a second member": [durable({ shared: true }), durable({ shared: true })],
    "a durable and a shared subscription with one name": [durable(), shared()],
    "a new selector after the last member has left": [closed(shared()), shared({ selector })],
    "a consumer of a temporary queue": [consumeTemporary("")],
    "a send while closing": [whileClosing((c) => c.send("q", "m"))],
  },
  SUBSCRIPTION_IN_USE: {
    "a second durable subscriber": [durable(), durable()],
    "sharing an unshared subscription": [closed(durable()), durable({ shared: true })],
    "a new selector after a close": [closed(durable()), durable({ selector })],
    "a member with another selector": [shared(), shared({ selector })],
    "unsubscribing an open subscriber": [durable(), unsubscribe],
  },
  SUBSCRIPTION_NOT_FOUND: {
    "unsubscribing an unknown name": [unsubscribe],
    "unsubscribing twice": [closed(durable()), unsubscribe, unsubscribe],
  },
  DESTINATION_NOT_FOUND: {
    "another connection's temporary queue": [(c) => c.consume(foreign("queue"), ignore)],
    "another connection's temporary topic": [(c) => c.subscribe(foreign("topic"), ignore)],
    "such a queue as replyTo": [(c) => c.request("q", "m", { replyTo: foreign("queue") })],
    "a deleted temporary queue": [
      async (c) => {
        const queue = await c.createTemporaryQueue();
        await queue.delete();
        return c.consume(queue.name, ignore);
      },
    ],
  },
  INVALID_ARGUMENT: {
    "an exclusive consumer of a temporary queue": [consumeTemporary("", { exclusive: true })],
    "the same in its name": [consumeTemporary("?consumer.exclusive=true")],
  },
  CONNECTION_CLOSED: {
    "a consumer while closing": [whileClosing((c) => c.consume("q", ignore))],
    "a temporary queue while closing": [whileClosing((c) => c.createTemporaryQueue())],
    "ready while closing": [whileClosing((c) => c.ready())],
  },
  FINGERPRINT_MISMATCH: {
    "another fingerprint": [commit({ fingerprint: "a" }), commit({ fingerprint: "b" })],
  },
  RESULT_NOT_STORED: {
    "a result that was not stored": [commit({}), commit({ storeResult: true })],
  },
};

function openFake() {
  return createFakeConnection({ clientID: "app", onRequest: () => "reply" });
}

async function openReal(): Promise<Client> {
  const aws = await startVirtualNetwork(stacks, { tables: ["once"], settleMs: 0 });
  return connect({ network: "shop", ...aws.locate("us"), clientID: "app" });
}

const rows = Object.entries(cases).flatMap(([code, group]) =>
  Object.entries(group).map(([name, steps]) => ({ code, name, steps })),
);

describe.for([
  ["fake", openFake],
  ["real", openReal],
] as const)("the %s connection", ([, open]) => {
  test.for(rows)("answers $name with $code", async ({ code, steps }) => {
    const connection = await open();
    onTestFinished(() => connection.close());
    for (const step of steps.slice(0, -1)) await step(connection);
    const outcome = steps
      .at(-1)?.(connection)
      .then(
        () => "nothing",
        (error) => error.code ?? error,
      );
    expect(await outcome).toBe(code);
  });
});
