// A demoted broker's FIFO backlog moves during the promotion, and keeps its order.
import { expect, test } from "vitest";
import { accountId } from "../../../local/resources/resource-type.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { createAwsError } from "../../support/virtual-aws/messaging.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Call } from "../../support/virtual-aws/sdk.ts";
import { getAddresses, regions } from "../network.ts";
import { functionQueues, pair, startNetwork } from "./network.ts";

const toArn = (name: string) => `arn:aws:lambda:${regions.us}:${accountId}:function:${name}`;
const group = { groupId: "g" };

/** Leaves the messages 1 to 3 in a queue at `us`. Only the first two have a copy. */
async function startWithBacklog(queue: string) {
  const scene = await startNetwork();
  const { aws, us, admin } = scene;
  const consumer = toArn(`us-${queue.replace(".fifo", "")}`);
  aws.throttledFunctions.add(consumer);
  for (const text of ["1", "2"]) await us.send(queue, text, group);
  await sleep(minuteMs);
  const copyQueues = /-eu-sys-journal/;
  aws.interfere(({ input }) =>
    copyQueues.test(input.QueueUrl ?? "") ? createAwsError("AccessDenied", "no copy") : undefined,
  );
  await us.send(queue, "3", group);
  await sleep(5_000);
  aws.fail(regions.us, "error");
  aws.interfere();
  return { ...scene, consumer, promote: () => admin.promote({ ...pair, all: true }) };
}

test.for(functionQueues)("the function of %s passes on its backlog", async (queue, { skip }) => {
  keepInCiIf(queue !== "homeless.fifo", skip);
  const { aws, admin, us, received, consumer, promote } = await startWithBacklog(queue);
  await promote();
  aws.restore(regions.us);
  aws.throttledFunctions.delete(consumer);
  await sleep(5 * minuteMs);
  for (const text of ["4", "5"]) await us.send(queue, text, group);
  await sleep(3 * minuteMs);
  const expected = ["1 at eu promoted", "2 at eu promoted", "3 at eu late", "4 at eu", "5 at eu"];
  expect(received).toEqual(expected);

  aws.fail(regions.eu, "error");
  await admin.promote({ from: "eu", to: "us", all: true });
  await sleep(5 * minuteMs);
  expect(received).toEqual(expected);
});

test("a function passes on nothing until the recovery has ended", async () => {
  const { aws, received, consumer, promote, calls } = await startWithBacklog("homeless.fifo");
  // Control invokes a drain directly, so it runs even while dispatch polls nothing.
  const stopDrains = ({ operation, caller }: Call) =>
    operation === "ReceiveMessage" && caller?.endsWith("us-dispatch")
      ? { Messages: [] }
      : undefined;
  aws.interfere((call) => {
    const { input, caller } = call;
    return caller?.endsWith("eu-standby") && /-eu-in-.*fifo$/.test(input.QueueUrl) && input.Entries
      ? createAwsError("AccessDenied", "no recovery")
      : stopDrains(call);
  });
  await expect(promote()).rejects.toThrow("no recovery");
  // Without dispatch, only the function reads the backlog.
  aws.throttledFunctions.add(toArn("spanmq-shop-us-dispatch"));
  aws.throttledFunctions.delete(consumer);
  aws.restore(regions.us);
  await sleep(3 * minuteMs);
  const operations = calls.filter(({ caller }) => caller === "us-homeless").map((c) => c.operation);
  expect(operations).toContain("GetItem");
  expect(operations).not.toContain("SendMessage");

  aws.interfere(stopDrains);
  await sleep(5 * minuteMs);
  aws.interfere();
  aws.throttledFunctions.clear();
  await sleep(2 * minuteMs);
  expect(received).toEqual(["1 at eu promoted", "2 at eu promoted", "3 at eu late"]);
});

test("a worker leaves its backlog to the broker, which keeps the order", async () => {
  const { aws, us, eu, received, recordAt, promote, calls } = await startWithBacklog("worker.fifo");
  await eu.consume("worker.fifo", recordAt("eu"));
  await promote();
  aws.throttledFunctions.add(toArn("spanmq-shop-us-dispatch"));
  aws.restore(regions.us);
  await sleep(3 * minuteMs);
  const earlierCalls = calls.length;
  await us.consume("worker.fifo", recordAt("us"));
  await sleep(minuteMs);
  aws.throttledFunctions.clear();
  await sleep(5 * minuteMs);

  expect(received).toEqual(["1 at eu promoted", "2 at eu promoted", "3 at eu late"]);
  const { queueUrl, ingressQueue } = getAddresses("us");
  const returns = calls
    .slice(earlierCalls)
    .filter(({ input }) => input.MessageBody && input.QueueUrl === queueUrl(ingressQueue));
  expect(returns).toEqual([]);
});
