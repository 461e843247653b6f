import { createServer } from "node:http";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { parseQueueArn } from "../../aws/addresses.ts";
import { createRoleCredentials } from "../../aws/bridge/role.ts";
import { createBridgeSender } from "../../aws/bridge/sender.ts";
import { createSnsClients, createSqsClients } from "../../aws/clients/clients.ts";
import { createStsClients } from "../../aws/clients/management-clients.ts";
import { spanMqTarget, sqsSource, sqsTarget } from "../../bridge/index.ts";
import { close, listen } from "../../local/http/listen.ts";
import { aContext } from "../bridge/amqp/builders.ts";
import { createPatientPool } from "./clients/patient-pool.ts";

const region = "us-east-1";
const role = { roleArn: "arn:aws:iam::123456789012:role/writer", externalId: "shop" };
const responses = {
  sts: `<AssumeRoleResponse><AssumeRoleResult><Credentials>
    <AccessKeyId>assumed</AccessKeyId><SecretAccessKey>s</SecretAccessKey>
    <SessionToken>t</SessionToken><Expiration>2999-01-01T00:00:00Z</Expiration>
    </Credentials></AssumeRoleResult></AssumeRoleResponse>`,
  sqs: '{"Successful":[{"Id":"0"}]}',
};

/** Creates a bridge's sender on a fake STS and SQS. The service that `hangs` never responds. */
async function setUp(hangs?: keyof typeof responses) {
  const calls: string[] = [];
  const server = createServer(async (request, response) => {
    const service = request.headers["x-amz-target"] ? "sqs" : "sts";
    calls.push(`${request.headers.authorization} ${await text(request)}`);
    if (service !== hangs) response.end(responses[service]);
  });
  const url = await listen(server, 0);
  onTestFinished(() => close(server));
  const own = {
    region,
    endpoints: { sqs: url, sns: url, sts: url },
    credentials: { accessKeyId: "own", secretAccessKey: "s" },
    createPool: createPatientPool,
  };
  const getLimits = (service: string) => ({
    maxAttempts: 1,
    requestTimeout: service === hangs ? 50 : 30_000,
  });
  const sts = createStsClients(own, getLimits("sts"))(region);
  const assumed = { ...own, credentials: createRoleCredentials(sts, role, "archive") };
  const queue = parseQueueArn("arn:aws:sqs:us-east-1:123456789012:archive");
  const sender = createBridgeSender({
    target: queue,
    undelivered: queue,
    deadLetters: queue,
    sqs: createSqsClients(own)(region),
    targetSqs: createSqsClients(assumed, getLimits("sqs"))(region),
    targetSns: createSnsClients(assumed)(region),
  });
  const send = () => sender.sendBatch([{ to: "target", wire: { body: "m", attributes: {} } }]);
  return { url, calls, sender, send };
}

test("assumes the target's role once and signs every send with it", async () => {
  const { calls, send } = await setUp();
  expect([...(await send()), ...(await send())]).toEqual([
    { status: "accepted" },
    { status: "accepted" },
  ]);
  expect(calls).toEqual(
    [/Credential=own.*ExternalId=shop/, /Credential=assumed/, /Credential=assumed/].map((call) =>
      expect.stringMatching(call),
    ),
  );
});

test.for([
  { hangs: "sts", status: "rejected", why: /could not assume .*role\/writer/ },
  { hangs: "sqs", status: "unknown", why: /Timeout/ },
] as const)("J09 a send and a look-up end when $hangs hangs", async ({ hangs, status, why }) => {
  const { sender, send } = await setUp(hangs);
  expect(await send()).toMatchObject([{ status }]);
  expect(await sender.checkAvailability()).toMatch(why);
});

const arn = "arn:aws:sqs:us-east-1:123456789012:archive";

test.for([
  ["an SQS source", (access: object) => sqsSource({ arn, ...access })],
  ["an SQS target", (access: object) => sqsTarget({ arn, ...access })],
  [
    "a SpanMQ target",
    (access: object) =>
      spanMqTarget({ network: "n", broker: "us", destination: "q", region, ...access }),
  ],
] as const)("a standalone bridge assumes the role of %s", async ([, createEnd]) => {
  const { url, calls } = await setUp();
  const credentials = { accessKeyId: "own", secretAccessKey: "s" };
  const end = createEnd({ ...role, endpoint: url, credentials });
  // The fake service has no broker, so only the signatures matter.
  const connection = await end.connect(aContext({ bridgeName: "b".repeat(100) })).catch(() => {});
  await connection?.close();
  expect(calls[0]).toMatch(/Credential=own.*ExternalId=shop/);
  expect(calls[0]).toMatch(/RoleSessionName=spanmq-bridge-b{50}&/);
  expect(calls[1]).toContain("Credential=assumed");
  expect(() => createEnd({ externalId: "shop" })).toThrow("roleArn");
});
