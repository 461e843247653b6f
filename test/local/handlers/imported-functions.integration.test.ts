import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { reply } from "../../../client/index.ts";
import { startNetwork } from "../../../local/network.ts";
import { minuteMs } from "../../support/durations.ts";
import { eventually } from "../../support/eventually.ts";
import { waitForIdleNetwork } from "../../support/idle-network.ts";

test("a function requests and cancels without a connection of its own", async () => {
  const module = join(import.meta.dirname, "pay.mjs");
  const network = await startNetwork(
    { network: "shop", brokers: { us: { region: "us-east-1", queues: ["prices", "results"] } } },
    { handlers: [{ broker: "us", destination: "queue://payments", module, countsFailures: true }] },
  );
  onTestFinished(() => network.stop());
  const us = await network.connect("us");
  const results: string[] = [];
  await us.consume("prices", (order) => reply(order, `${order.text} costs 25`).then(() => {}));
  await us.consume("results", ({ text }) => void results.push(text));

  await us.send("payments", "o-1");
  await eventually(() => results).toEqual(["o-1 costs 25"]);
  await network.skipTime(30 * minuteMs);
  await waitForIdleNetwork(network, /q-results$/);
  expect(results).toEqual(["o-1 costs 25", "wanted timeout"]);
}, 120_000);
