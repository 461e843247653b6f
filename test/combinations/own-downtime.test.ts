import { expect, test } from "vitest";
import { minuteMs } from "../support/durations.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import type { Call } from "../support/virtual-aws/sdk.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "./enforced-account.ts";

const region = "us-east-1";
const { stacks } = prepareNetwork({
  brokers: { us: { region, queues: ["jobs"], topics: ["prices"] } },
});

async function startBroker() {
  const removals: string[] = [];
  function observe({ operation }: Call): void {
    if (operation === "Unsubscribe" || operation === "DeleteQueue") removals.push(operation);
  }
  const aws = await startVirtualNetwork(stacks, { observe });
  return { aws, admin: await aws.connectAdmin(), removals, connectClient: () => aws.connect("us") };
}

test.for(["dynamodb", "sqs", "lambda-polling", "lambda-invocations"] as const)(
  "subscribers miss nothing after 20 minutes without %s",
  async (service, { skip }) => {
    keepInCiIf(service === "dynamodb" || service === "lambda-polling", skip);
    const { aws, removals, connectClient } = await startBroker();
    let received = 0;
    for (const options of [{}, {}, { shared: "workers" }]) {
      const client = await connectClient();
      await client.subscribe("prices", () => void received++, options);
      await client.ready();
      await sleep(13_000);
    }
    const publisher = await connectClient();
    aws.failService(region, service);
    await sleep(20 * minuteMs);
    aws.restore(region);
    for (let sent = 0; sent < 60; sent += 1) {
      await publisher.publish("prices", "1");
      await sleep(8_000);
    }
    expect({ received, removals }).toEqual({ received: 180, removals: [] });
  },
);

test.for([
  { service: "dynamodb", maxMs: 2 * minuteMs },
  { service: "lambda-invocations", maxMs: 8 * minuteMs },
] as const)("status says that a broker is catching up after $service failed", async (outage) => {
  const { aws, admin, connectClient } = await startBroker();
  const client = await connectClient();
  let waiting = 0;
  await client.consume("jobs", () => void waiting--);
  await client.ready();
  aws.failService(region, outage.service);
  for (; waiting < 30; waiting += 1) {
    await client.send("jobs", "1");
    await sleep(41_000);
  }
  aws.restore(region);
  const repairedAt = Date.now();
  while (waiting > 0) {
    expect(Date.now() - repairedAt).toBeLessThan(outage.maxMs);
    const { brokers } = await admin.status();
    if (waiting === 0) break;
    expect(brokers[0]?.catchingUp).toBe(true);
    await sleep(5_000);
  }
  expect((await admin.status()).brokers[0]).not.toHaveProperty("catchingUp");
  await sleep(8 * minuteMs);
  expect((await admin.status()).problems).toEqual([]);
});
