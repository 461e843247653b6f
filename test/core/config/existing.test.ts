import { expect, test } from "vitest";
import { listOwnerStatements } from "../../../core/config/existing-access.ts";
import { aNetwork, listFaults, parseValidNetwork } from "./parse.ts";

const arn = "arn:aws:sqs:us-east-1:123456789012:jobs";
const encryptionKey = "arn:aws:kms:us-east-1:123456789012:key/abc";

test.for([
  { entry: { arn: arn.replace("sqs", "sns") }, says: "must be the ARN of an SQS queue" },
  { entry: { arn: `${arn}*` }, says: "must be the ARN of an SQS queue" },
  { entry: { arn: arn.replace("us-east-1", "eu-west-1") }, says: "a broker in eu-west-1" },
  { entry: { arn: `${arn}.fifo` }, says: "must end in .fifo exactly if" },
  { entry: { arn: arn.replace("jobs", "spanmq-orders-us-q-a") }, says: "this network manages" },
  { entry: { encryptionKey }, says: "only together with `arn`" },
  { entry: { arn, encryptionKey: "alias/jobs" }, says: "not an alias" },
])("rejects an existing queue: $says", ({ entry, says }) => {
  expect(listFaults(aNetwork({ queues: [{ name: "jobs", ...entry }] }))).toEqual([
    expect.stringContaining(says),
  ]);
});

test("rejects one ARN under two names", () => {
  const queues = ["a", "b"].map((name) => ({ name, arn }));
  expect(listFaults(aNetwork({ queues }))).toEqual([
    expect.stringMatching(/queues.1.arn.*another/),
  ]);
});

test("accepts 20 existing resources on a broker, and no more", () => {
  const queues = Array.from({ length: 21 }, (_, index) => ({
    name: `q${index}`,
    arn: arn + index,
  }));
  expect(listFaults(aNetwork({ queues: queues.slice(1) }))).toEqual([]);
  expect(listFaults(aNetwork({ queues }))).toEqual([expect.stringContaining("at most 20")]);
});

test.for([
  { account: "123456789012", resources: [] },
  { account: "999999999999", resources: [arn, encryptionKey] },
])("asks the owner for statements only across accounts ($account)", ({ account, resources }) => {
  const network = parseValidNetwork(
    aNetwork({ account, queues: [{ name: "jobs", arn, encryptionKey }] }),
  );
  expect(listOwnerStatements(network).map(({ resource }) => resource)).toEqual(resources);
});
