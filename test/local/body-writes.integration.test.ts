// Every SDK call in this folder is checked against the grants, and a denial fails the test.

import { PutObjectCommand, S3Client } from "@aws-sdk/client-s3";
import type { Role } from "aws-cdk-lib/aws-iam";
import { afterAll, beforeAll, expect, test, vi } from "vitest";
import { type Client, connect } from "../../client/index.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { getLambdaPermissions } from "../../infra/access/applications.ts";
import type { Topology } from "../../infra/config/topology.ts";
import { grantConsumeByName, grantSendByName } from "../../infra/iam/destination-grants.ts";
import { grantPermissions } from "../../infra/iam/grants.ts";
import { grantOperate } from "../../infra/iam/operators.ts";
import { type LocalNetwork, startNetwork } from "../../local/index.ts";
import { longWait } from "../support/eventually.ts";
import { takeDenials } from "../support/iam/denials.ts";
import { createSession, listRecordedAccesses } from "../support/iam/recorder.ts";
import { createApplicationRole } from "../support/iam/roles.ts";

vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");

const shared = { largeMessages: true, queues: ["files", "safe", "unread"] };
const file = {
  network: "bodies",
  brokers: {
    us: {
      ...shared,
      region: "us-east-1",
      destinationPolicies: [
        { destination: "queue://safe", standby: { broker: "eu", mode: "sync", onFailure: "fail" } },
      ],
    },
    eu: { ...shared, region: "eu-west-1" },
  },
  links: ["us <-> eu"],
} satisfies NetworkInput;
const large = "x".repeat(1_100_000);
const multipart = "y".repeat(8 * 2 ** 20 + 1);
let network: LocalNetwork;
let us: Client;

beforeAll(async () => {
  network = await startNetwork(file);
  us = await connect({ network: "bodies", broker: "us", env: network.environmentFor("us-east-1") });
  await us.send("queue://unread", large);
});

afterAll(async () => {
  await us?.close();
  await network?.stop();
});

test("clients upload, reply and make sync copies under the bucket's condition for writes", async () => {
  const lengths: number[] = [];
  await us.consume("queue://safe", ({ text }) => void lengths.push(text.length));
  await us.consume("queue://files", (message) => us.reply(message, large));
  await us.send("queue://safe", large);
  await us.send("queue://safe", multipart);
  expect((await us.request("queue://files", large)).text).toHaveLength(large.length);
  await vi.waitFor(
    () => expect(lengths.toSorted()).toEqual([large.length, multipart.length]),
    longWait,
  );
});

const grants: Record<string, (role: Role, topology: Topology) => unknown> = {
  producer: (role, { local }) => grantSendByName(role, local, ["queue://safe"]),
  subscriber: (role, { local }) => grantConsumeByName(role, local, ["topic://>"]),
  "Lambda consumer": (role, { local }) => grantPermissions(role, getLambdaPermissions(local, [])),
};

/** Returns a function that writes over the first body, with a role that has only this grant. */
function prepareOverwrite(grant: (role: Role, topology: Topology) => unknown) {
  const role = createApplicationRole(file, "us", grant);
  const { resource = "" } =
    listRecordedAccesses().find(({ action }) => action === "s3:PutObject") ?? {};
  const [, Bucket, Key] = /:::(.+?)\/(.+)/.exec(resource) ?? [];
  const env = network.environmentFor("us-east-1");
  const s3 = new S3Client({
    region: "us-east-1",
    endpoint: env.AWS_ENDPOINT_URL_S3 ?? expect.fail("no S3 endpoint"),
    forcePathStyle: true,
    credentials: {
      accessKeyId: "test",
      secretAccessKey: "test",
      sessionToken: createSession(role).AWS_SESSION_TOKEN ?? "",
    },
  });
  return (condition = {}) =>
    s3.send(new PutObjectCommand({ Bucket, Key, Body: "x", ...condition }));
}

test.for(Object.entries(grants))("a %s cannot replace a body", async ([, grant]) => {
  const overwrite = prepareOverwrite(grant);
  await expect(overwrite({ IfNoneMatch: "*" })).rejects.toMatchObject({
    name: "PreconditionFailed",
  });
  expect(takeDenials()).toEqual([]);
  await overwrite();
  expect(takeDenials()).toEqual([expect.stringContaining("s3:PutObject")]);
});

test("an operator may replace a body", async () => {
  await prepareOverwrite(grantOperate)();
  expect(takeDenials()).toEqual([]);
});
