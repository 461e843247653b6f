// What applications begin in the middle of an upgrade.

import { expect } from "vitest";
import type { Client, SpanMqMessage } from "../../../client/index.ts";
import { acceptAll, topic } from "../../combinations/gateway/virtual-broker.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Broker } from "../support/queues.ts";
import { type Applications, connectClient, type Role } from "./applications.ts";

/** Each begins something with a client, and resolves once that has worked. */
const beginnings: Record<string, (client: Client, name: string) => Promise<unknown>> = {
  async subscriber(client, name) {
    const { handler, options, properties, expectProbe } = createProbe(name);
    await using _ = await client.subscribe("probes", handler, options);
    await client.ready();
    await client.publish("probes", name, { properties });
    await expectProbe();
  },
  async "consumer with a selector"(client, name) {
    const { handler, options, properties, expectProbe } = createProbe(name);
    await using _ = await client.consume("probes", handler, options);
    await client.ready();
    await client.send("probes", name, { properties });
    await expectProbe();
  },
  async "durable subscriber"(client, name) {
    const { handler, options, properties, expectProbe } = createProbe(name);
    const subscriber = await client.subscribeDurable("probes", name, handler, options);
    await client.ready();
    await client.publish("probes", name, { properties });
    await expectProbe();
    await subscriber.close();
    await client.unsubscribe(name);
  },
  async requester(client, name) {
    expect(await client.request("quotes", name)).toMatchObject({ text: name });
  },
};

/** Asserts that new consumers work at a broker, in a running process and in one that starts now. */
export async function expectNewcomersToWork(
  { checkout, role, running }: { checkout: string; role: Role; running: Applications },
  broker: Broker,
  stage: string,
): Promise<void> {
  const started = await connectClient(checkout, role, broker, "newcomer");
  const attempts = new Map([["JMS subscriber", subscribeThroughGateway(running, broker, stage)]]);
  for (const [process, client] of Object.entries({ running: running.clients[broker], started }))
    for (const [kind, begin] of Object.entries(beginnings)) {
      const name = `${kind} in a ${process} process`;
      attempts.set(
        name,
        begin(client, `${name} at ${broker} ${stage}`).then(() => {}),
      );
    }
  const failures = await Promise.all(
    [...attempts].map(([name, attempt]) =>
      attempt.then(
        () => [],
        (error) => [`${name}: ${error.message ?? error.description}`],
      ),
    ),
  );
  await started.close();
  expect.soft(failures.flat(), `at ${broker} ${stage}`).toEqual([]);
}

async function subscribeThroughGateway(
  { clients, gateways }: Applications,
  broker: Broker,
  stage: string,
): Promise<void> {
  const subscriber = acceptAll(await gateways[broker].createConsumer(topic("probes")));
  await clients[broker].publish("probes", stage);
  await sleep(5_000);
  await subscriber.close();
  expect(subscriber.bodies()).toContain(stage);
}

function createProbe(name: string) {
  const texts: string[] = [];
  return {
    handler: ({ text }: SpanMqMessage): void => void texts.push(text),
    options: { selector: `probe = '${name}'` },
    properties: { probe: name },
    async expectProbe(): Promise<void> {
      await sleep(5_000);
      expect(texts).toEqual([name]);
    },
  };
}
