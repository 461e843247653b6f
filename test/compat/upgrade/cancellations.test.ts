// A broker retries a cancellation at its partner only once 0.13 cannot come back.

import { expect, onTestFinished, test } from "vitest";
import { getAddresses } from "../../combinations/network.ts";
import { hourMs, minuteMs } from "../../support/durations.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { regions } from "../support/queues.ts";
import type { ReleasedInput } from "../support/released-input.ts";
import { useRelease } from "../support/use-release.ts";
import { deployRelease, skip } from "./account.ts";

const previous = useRelease("0.13");
const timeouts = "queue://timeouts";
const destinationPolicies = [
  {
    destination: timeouts,
    standby: { broker: "eu", mode: "sync", onFailure: "continue" } as const,
  },
];
const input: ReleasedInput = {
  network: "shop",
  defaults: { queues: ["timeouts"] },
  brokers: { us: { region: regions.us, destinationPolicies }, eu: { region: regions.eu } },
  links: ["us <-> eu"],
};
/** The record in the ingress queue and in that of pending copies, as 0.14 writes it. */
const stored = {
  MessageBody: `{"partner":"eu","id":"dedup-${"0".repeat(32)}","destination":"queue://timeouts"}`,
  MessageAttributes: { "SpanMQ.relay": { DataType: "String", StringValue: "cancellation" } },
};
const { id } = JSON.parse(stored.MessageBody);

test("0.13 delivers no queued cancellation, and gets none until the upgrade has settled", async () => {
  const { aws, calls, grant, upgrade } = await deployRelease(previous, input);
  const role = await grant(previous, "app", { send: [timeouts], consume: [timeouts] });
  const client = await role.connect("us");
  onTestFinished(() => client.close());
  const received: string[] = [];
  const consumer = await client.consume(timeouts, ({ text }) => void received.push(text));

  // This is what a rollback by hand would leave to 0.13.
  const { queueUrl, ingressQueue, pendingCopiesQueue, deadLettersQueue } = getAddresses("us");
  const callQueue = (operation: string, queue: string, fields: object) =>
    aws.perform({
      service: "sqs",
      operation,
      region: regions.us,
      input: { QueueUrl: queueUrl(queue), ...fields },
    });
  for (const queue of [ingressQueue, pendingCopiesQueue]) callQueue("SendMessage", queue, stored);
  await client.send(timeouts, "healthy");
  await sleep(minuteMs);
  expect(received).toEqual(["healthy"]);
  expect(
    await callQueue("ReceiveMessage", deadLettersQueue, { MaxNumberOfMessages: 10 }),
  ).toMatchObject({
    Messages: [{ Body: stored.MessageBody }],
  });
  await consumer.close();

  await upgrade("us");
  await upgrade("eu");
  aws.failService(regions.eu, "dynamodb");
  await expect(client.cancelScheduled(timeouts, id)).rejects.toMatchObject({ code: "UNPROTECTED" });

  await skip(5 * hourMs);
  calls.length = 0;
  await client.cancelScheduled(timeouts, id);
  const sent = calls.find(
    ({ caller, input }) => caller === role.token && /ingress$/.test(input.QueueUrl),
  );
  expect(sent?.input.Entries).toMatchObject([stored]);
  // An open connection's probes would repeat its write.
  await client.close();
  await sleep(minuteMs);
  aws.restore(regions.eu);
  await sleep(2 * minuteMs);

  // The role still has the grants of 0.13.
  const Key = { claim: { S: `cancelled|${timeouts}|${id}` } };
  const read = { TableName: getAddresses("eu").auditTable, Key };
  expect(
    aws.perform({ service: "dynamodb", operation: "GetItem", region: regions.eu, input: read }),
  ).toHaveProperty("Item");
});
