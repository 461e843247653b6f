// Follows "Adding or removing a standby" in docs/operations/changing.md.
import { expect, onTestFinished, test } from "vitest";
import { createHandler } from "../../../client/index.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import type { CheckedHandler } from "../../../local/handlers/options.ts";
import type { HandlerModule } from "../../../local/resources/resource-type.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "../enforced-account.ts";
import { brokers, regions } from "../network.ts";

type Deployment = ReturnType<typeof prepareNetwork>;

const targets = ["queue://orders", "queue://ledger.fifo", "topic://events"];
/** Functions consume `orders`, and workers the other queues. */
const selection = { send: targets, consume: ["queue://ledger.fifo", "queue://audit"] };
const handlers = brokers.map((broker) => ({
  broker,
  destination: toDestination("orders"),
  functionName: `app-${broker}-orders`,
  timeoutSeconds: 30,
  countsFailures: true,
}));

function prepare(link: object): Deployment {
  const input = {
    defaults: {
      queues: ["orders", "ledger.fifo"],
      topics: ["events"],
      destinationPolicies: [{ destination: "ledger.fifo", home: "us" }],
    },
    subscriptions: { audit: { topic: "events" } },
    brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
    links: [{ link: "us <-> eu", ...link }],
  };
  return prepareNetwork(input, handlers as CheckedHandler[]);
}

test("a running network adopts a link's standby and removes it again", {
  timeout: 300_000,
}, async () => {
  const [none, async, sync] = [
    prepare({}),
    prepare({ standby: "async" }),
    prepare({ standby: "sync" }),
  ];
  const sent: string[] = [];
  const received: string[] = [];
  const problems: Error[] = [];
  const onProblem = (problem: Error) => void problems.push(problem);
  const record = ({ text }: { text: string }) => void received.push(text);
  const module: HandlerModule = {
    create: (env) => createHandler(record, { env, onProblem }) as never,
  };
  const modules = Object.fromEntries(handlers.map(({ functionName }) => [functionName, module]));
  const world = await startEnforcedAccount(none, {}, modules, { enforcesNamedFunctions: true });
  const deployGrants = ({ network }: Deployment) =>
    brokers.map((broker) => world.grant(`app-${broker}`, selection, { network, broker }));
  const roles = deployGrants(none);
  const connections = await Promise.all(roles.map((role, index) => role.connect(brokers[index])));
  for (const connection of connections) {
    onTestFinished(() => connection.close());
    for (const queue of selection.consume) await connection.consume(queue, record);
  }

  /** The stacks are deployed 70 seconds apart. */
  async function deployBrokers({ network, stacks }: Deployment): Promise<void> {
    for (const stack of stacks) await world.deploy({ network, stacks: [stack] });
  }

  let isSending = true;
  const traffic = connections.map(async (connection, index) => {
    while (isSending) {
      for (const target of targets) {
        const text = `${index} ${target} ${sent.length}`;
        sent.push(text);
        const options = target.endsWith(".fifo") ? { groupId: `group-${index}` } : {};
        const send = target.startsWith("topic:") ? connection.publish : connection.send;
        await send(target, text, options).catch(onProblem);
      }
      await sleep(10_000);
    }
  });

  for (const step of [async, sync]) {
    deployGrants(step);
    await deployBrokers(step);
  }
  world.calls.length = 0;
  await sleep(60_000);
  for (const { token } of roles) {
    const urls = world.calls.flatMap(({ caller, input }) =>
      caller === token ? input.QueueUrl : [],
    );
    expect([...new Set(urls)]).toContainEqual(expect.stringMatching(/-q-orders$/));
  }
  for (const step of [async, none]) {
    await deployBrokers(step);
    deployGrants(step);
  }
  await sleep(30_000);
  isSending = false;
  await Promise.all(traffic);
  await sleep(240_000);

  expect.soft(received.toSorted()).toEqual(sent.toSorted());
  for (const index of connections.keys()) {
    const isInGroup = (text: string) => text.startsWith(`${index} queue://ledger.fifo`);
    expect(received.filter(isInGroup)).toEqual(sent.filter(isInGroup));
  }
  expect.soft([...problems, ...roles.flatMap((role) => role.problems)].map(String)).toEqual([]);
});
