import { SQSClient } from "@aws-sdk/client-sqs";
import { expect, onTestFinished, test, vi } from "vitest";
import { reportDurableElsewhere } from "../../../client/consumer/durable-elsewhere.ts";
import { environmentFor } from "../../../local/http/endpoints.ts";
import { unusedEndpoint } from "../../support/unused-endpoint.ts";

const endpoints = {
  sqs: unusedEndpoint,
  sns: unusedEndpoint,
  dynamodb: unusedEndpoint,
  s3: unusedEndpoint,
  ssm: unusedEndpoint,
  lambda: unusedEndpoint,
};
const account = "111111111111";
const consumer = { destination: "topic://t", durable: { clientID: "c", subscriptionName: "s" } };

test.for([
  { error: "QueueDoesNotExist", peerAccount: account, isReported: false },
  { error: "AccessDenied", peerAccount: account, isReported: true },
  { error: "AbortError", peerAccount: account, isReported: true },
  { error: "AccessDenied", peerAccount: "222222222222", isReported: false },
])("a lookup that gets $error in account $peerAccount is reported: $isReported", async (row) => {
  const error = Object.assign(new Error("as asked"), { name: row.error, $fault: "client" });
  const send = vi.spyOn(SQSClient.prototype, "send").mockRejectedValue(error as never);
  onTestFinished(() => send.mockRestore());
  const brokers = [
    { id: "us", region: "us-east-1", account },
    { id: "eu", region: "eu-west-1", account: row.peerAccount },
  ];
  const problems: Error[] = [];
  const context = {
    config: { network: "n", broker: "us", brokers },
    awsOptions: { env: environmentFor(endpoints, "us-east-1") },
    onProblem: (problem: Error) => problems.push(problem),
  };
  await reportDurableElsewhere(context as never, consumer as never);
  expect(send).toHaveBeenCalledOnce();
  const problem = { code: "DURABLE_CHECK_FAILED", broker: "eu", cause: error };
  expect(problems).toMatchObject(row.isReported ? [problem] : []);
  if (row.isReported)
    expect(problems[0]?.message.includes("Allow sqs:")).toBe(row.error === "AccessDenied");
});

test.for([
  { standby: "us", isEnded: false, isCautioned: true },
  { standby: "us", isEnded: true, isCautioned: false },
  { standby: "ap", isEnded: false, isCautioned: false },
])("warns of a move from a primary with standby $standby: $isCautioned", async (row) => {
  const { standby, isEnded, isCautioned } = row;
  const send = vi.spyOn(SQSClient.prototype, "send").mockResolvedValue({} as never);
  onTestFinished(() => send.mockRestore());
  const brokers = ["us", "eu"].map((id) => ({ id, region: "us-east-1", account }));
  const policies = [{ destination: "topic://t", standby: { broker: standby } }];
  const onProblem = vi.fn();
  const context = {
    config: { network: "n", broker: "us", brokers, primaries: [{ broker: "eu", policies }] },
    awsOptions: { env: environmentFor(endpoints, "us-east-1") },
    watch: { latest: { promotions: [{ from: "us", to: "eu", isEnded }] }, refresh() {} },
    onProblem,
  };
  await reportDurableElsewhere(context as never, consumer as never);
  expect(onProblem.mock.lastCall?.[0].message.includes("promote --end")).toBe(isCautioned);
});
