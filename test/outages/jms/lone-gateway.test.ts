// A protected broker's gateway without `--failover`.

import { expect, test } from "vitest";
import { regions } from "../../combinations/network.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { protocols, sessions } from "./sessions.ts";
import { startGateways } from "./world.ts";

const orders = Array.from({ length: 30 }, (_, index) => `order-${index}`);

test.for(protocols)(
  "in an SQS outage, %s repeats only the commit in doubt",
  async (protocol, { skip }) => {
    keepInCiIf(protocol === "OpenWire", skip);
    const { aws, admin, open, send, consume, getPort } = await startGateways({ failover: false });
    const invoices: string[] = [];
    await (await open("eu")).consume("invoices", ({ text }) => void invoices.push(text));
    const subscriber = await sessions[protocol](getPort("us", protocol), "subscriber");
    await subscriber.consume("topic://prices", "all");
    let isSubscribed = true;
    void subscriber.closed.then(() => (isSubscribed = false));
    await send("orders", ...orders);
    await sleep(10_000);

    let commitCount = 0;
    let isOver = false;
    const relaying = consume(protocol, "relay", {
      address: "queue://orders",
      async handle({ commitTo }) {
        if (commitCount++ === 5) {
          await sleep(10_000);
          aws.failService(regions.us, "sqs");
        }
        await commitTo("queue://invoices");
      },
      isDone: () => isOver,
    });
    await sleep(5 * minuteMs);
    await admin.promote({ from: "us", to: "eu" });
    const secondInstance = await sessions[protocol](getPort("eu", protocol), "second");
    const list = await secondInstance.consume("queue://orders");
    await sleep(2 * minuteMs);
    for (const { commitTo } of list()) await commitTo("queue://invoices");
    aws.restore(regions.us);
    await sleep(3 * minuteMs);
    isOver = true;
    await relaying;

    expect(new Set(invoices)).toEqual(new Set(orders));
    expect(invoices.length).toBeLessThanOrEqual(orders.length + 1);
    expect(isSubscribed).toBe(true);
  },
);
