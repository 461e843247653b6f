import { expect, onTestFinished, test } from "vitest";
import recorded from "./joram/results.json" with { type: "json" };
import { runJoram } from "./support/joram.ts";
import { startOneRegion, startOpenWireGateway } from "./support/openwire.ts";

/** Only this test expects an order. The emulator would keep it on a standard queue, but not SQS. */
const orderedQueue = "QueueBrowserTest.testSenderBrowser.testJoramQueue";
const listed = [...recorded.gatewayFailures, ...recorded.activeMqFailures];

test("passes joram-jms-tests through activemq-client, except the listed tests", {
  timeout: 420_000,
}, async ({ annotate }) => {
  const network = await startOneRegion({ queues: [`${orderedQueue}.fifo`] });
  onTestFinished(() => network.stop());
  const gateway = await startOpenWireGateway(network, { fifo: [`queue://${orderedQueue}`] });
  onTestFinished(() => gateway.close());

  const { tests, failures } = await runJoram(gateway.openwireUrl ?? "");

  await annotate(`${tests.length} tests, failed: ${Object.keys(failures).join(", ") || "none"}`);
  expect(Object.entries(failures).filter(([name]) => !listed.includes(name))).toEqual([]);
});
