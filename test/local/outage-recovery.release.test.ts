import { GetQueueAttributesCommand, SendMessageBatchCommand } from "@aws-sdk/client-sqs";
import { afterEach, expect, test, vi } from "vitest";
import { createDynamoStateStore } from "../../aws/dynamodb/state-store.ts";
import type { Endpoints } from "../../local/http/endpoints.ts";
import { type LocalNetwork, startNetwork } from "../../local/network.ts";
import { eventually } from "../support/eventually.ts";
import { getResourceKey, toCall } from "../support/hostile/call.ts";
import { buildErrorResponse } from "../support/hostile/errors.ts";
import { forwardRequest, type Gateway, openGateway } from "../support/hostile/gateway.ts";

vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");

let network: LocalNetwork | undefined;
let gateway: Gateway | undefined;
afterEach(async () => {
  await network?.stop();
  await gateway?.stop();
});

/** Rejects sends to eu's inbound queues while `cut.isOn` is true. */
function createOutageProxy() {
  const cut = { isOn: false };
  const before = async (services: Endpoints): Promise<Endpoints> => {
    gateway = await openGateway(async (request, signal) => {
      const call = toCall(request);
      const isCutOff =
        cut.isOn && call.action.startsWith("SendMessage") && /-eu-in-/.test(getResourceKey(call));
      return isCutOff
        ? buildErrorResponse(call, "RequestThrottled", "Rate exceeded")
        : forwardRequest(services.sqs, call, signal);
    });
    return { ...services, sqs: gateway.address };
  };
  return { cut, before };
}

/** The benchmark (`--only outage`) measures how long recovery takes. */
test("delivers an outage's backlog when the breaker closes, without another tick", async () => {
  const { cut, before } = createOutageProxy();
  network = await startNetwork("examples/two-regions/network.jsonc", { before, tick: false });
  const { sqs: us, dynamodb: dynamo } = network.clientsFor("us-east-1");
  const { sqs: eu } = network.clientsFor("eu-west-1");
  const stateStore = createDynamoStateStore({
    dynamo,
    table: "spanmq-orders-us-sys-brain",
    now: Date.now,
  });
  const breakers = async () =>
    (await stateStore.read("broker", "", "broker"))?.value.breakers ?? [];
  const readDepth = async (sqs: typeof us, QueueUrl: string) => {
    const command = new GetQueueAttributesCommand({
      QueueUrl,
      AttributeNames: ["ApproximateNumberOfMessages"],
    });
    return Number((await sqs.send(command)).Attributes?.ApproximateNumberOfMessages);
  };
  const queueUrl = (name: string) => `http://sqs/000000000000/spanmq-orders-${name}`;
  const entry = (n: number) => ({
    Id: `${n % 10}`,
    MessageBody: `m-${n}`,
    MessageAttributes: { destination: { DataType: "String", StringValue: "queue://plain.orders" } },
  });
  const send = (from: number) =>
    us.send(
      new SendMessageBatchCommand({
        QueueUrl: queueUrl("us-sys-ingress"),
        Entries: Array.from({ length: 10 }, (_, n) => entry(from + n)),
      }),
    );
  await eventually(
    async () =>
      (await stateStore.read("view", "", "queue://plain.orders"))?.value.candidates.length,
  ).toBe(1);

  cut.isOn = true;
  for (let n = 0; n < 1_000; n += 10) await send(n);
  await eventually(breakers).not.toEqual([]);
  await eventually(() => readDepth(us, queueUrl("us-q-plain-orders"))).toBe(1_000);

  cut.isOn = false;
  await network.tickNow("us");
  await eventually(breakers).toEqual([]);
  await expect
    .poll(() => readDepth(eu, queueUrl("eu-q-plain-orders")), { timeout: 60_000, interval: 20 })
    .toBe(1_000);
});
