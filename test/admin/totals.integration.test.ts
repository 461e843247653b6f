// The number of waiting messages that `status` and the console show during an outage.
import { expect, test } from "vitest";
import { countWaiting, formatWaiting } from "../../admin/status/totals.ts";
import { formatStatus } from "../../cli/admin/status.ts";
import { brokerId } from "../../core/ids.ts";
import { toFunctionArn } from "../../local/resources/lambda.ts";
import { getAddresses, regions } from "../combinations/network.ts";
import { startPair, synthesisePair } from "../outages/unattended/pair.ts";
import { minuteMs } from "../support/durations.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";

const stacks = synthesisePair({ isAutomatic: false });
const controlArn = toFunctionArn("spanmq-shop-eu-control", regions.eu);

type Aws = Awaited<ReturnType<typeof startPair>>["aws"];

/** SQS's counts lag by a minute, so `status` cannot tell the latest probe from a real message. */
const latestProbe = 1;

test.for(["lambda-polling", "lambda-invocations"] as const)(
  "counts unrouted messages and no earlier probes while %s is down",
  async (service) => {
    const { aws, admin, send } = await startPair(stacks);
    expect(formatWaiting(countWaiting(await admin.status()))).toBe("0");
    aws.failService(regions.us, service);
    await send("orders", "sent directly to its queue");
    await send("exports", "a", "b", "c");
    await sleep(5 * minuteMs);
    const status = await admin.status();
    expect(countWaiting(status)).toMatchObject({ unrouted: 3, inLinks: latestProbe });
    expect(formatStatus(status, admin, {})).toContain(
      "Messages waiting: 4 to 5 (1 in queues, 3 unrouted, 0 to 1 in links)",
    );
    expect((await admin.listLinks()).items).toEqual(status.links);
  },
);

test("does not take an idle link's latest probe for a message", async () => {
  const { aws, admin } = await startPair(stacks);
  aws.failService(regions.eu, "lambda-polling");
  await sleep(5 * minuteMs);
  const status = await admin.status();
  expect(formatWaiting(countWaiting(status))).toBe("0 to 1");
  expect(formatStatus(status, admin, {})).toMatch(/^us -> eu .* 0 to 1$/m);
});

test.for([
  { cause: "the peer's queue has refused", fail: (aws: Aws) => aws.fail(regions.eu, "error") },
  {
    cause: "dispatch had passed to control before it failed too",
    fail: (aws: Aws) => aws.throttledFunctions.add(controlArn),
  },
])("hides no message behind probes that $cause", async ({ fail }) => {
  const { aws, admin } = await startPair(stacks);
  const inbound = getAddresses("eu").inboundQueue(brokerId("us"), "us-eu");
  fail(aws);
  await sleep(5 * minuteMs);
  aws.failService(regions.eu, "lambda-polling");
  const input = { QueueUrl: getAddresses("eu").queueUrl(inbound), MessageBody: "a" };
  const call = { service: "sqs", region: regions.eu, operation: "SendMessage", input };
  for (let i = 0; i < 8; i++) aws.perform(call);
  await sleep(3 * minuteMs);
  const { inLinks, possibleProbes } = countWaiting(await admin.status());
  expect(inLinks).toBeGreaterThanOrEqual(8);
  expect(inLinks - possibleProbes).toBeLessThanOrEqual(8);
  aws.throttledFunctions.clear();
});

test("hides no message behind probes that dispatch has taken while only control is down", async () => {
  const { aws, admin, open, send } = await startPair(stacks);
  const eu = await open("eu");
  await eu.consume("exports", () => {});
  await sleep(minuteMs);
  aws.throttledFunctions.add(controlArn);
  aws.interfere(({ operation, region, input }) =>
    region === regions.eu && operation.startsWith("SendMessage") && /exports$/.test(input.QueueUrl)
      ? new Error("down")
      : undefined,
  );
  await send("exports", ..."abcdefgh");
  await sleep(5 * minuteMs);
  const { links } = await admin.status();
  expect(links.find(({ to }) => to === "eu")?.inbound).toBe(8);
  aws.throttledFunctions.clear();
  aws.interfere();
  await eu.close();
});

test("does not show a broker that it cannot read as empty", async () => {
  const { aws, admin, send } = await startPair(stacks);
  aws.fail(regions.eu, "error");
  expect(formatWaiting(countWaiting(await admin.status()))).toBe("unknown");
  await send("exports", "a");
  await sleep(10_000);
  expect(formatWaiting(countWaiting(await admin.status()))).toBe("at least 1");
});
