import { createHash } from "node:crypto";
import { mkdirSync, writeFileSync } from "node:fs";
import { createServer, request as forward } from "node:http";
import { join } from "node:path";
import { DynamoDBClient, InternalServerError } from "@aws-sdk/client-dynamodb";
import { afterEach, beforeEach, describe, expect, onTestFinished, test, vi } from "vitest";
import { connectAdmin } from "../../admin/index.ts";
import { loadLogin } from "../../bridge/providers/amqp/credentials.ts";
import { connect, SpanMqError } from "../../client/index.ts";
import { readCredentialScope } from "../../local/http/credential-scope.ts";
import { folderWith } from "../support/folder-with.ts";
import { listen, openers, startStubAws, stubBroker } from "./stub-aws.ts";

const profileRegion = "ap-south-1";
const startUrl = "http://127.0.0.1/start";
const role = `role_arn=arn:aws:iam::123456789012:role/app\nregion=${profileRegion}`;
const config = `[profile keys]
aws_access_key_id=KEYS
aws_secret_access_key=secret
[profile role]
source_profile=keys
${role}
[profile sso]
sso_start_url=${startUrl}
sso_region=ca-central-1
sso_account_id=123456789012
sso_role_name=app
region=${profileRegion}
[profile sso-role]
source_profile=sso
${role}
`;

/** By region, or by region and service. */
let faults: Record<string, "hang" | "reset" | { status: number; name: string }>;
/** The region, service and access key of each signed call. */
let calls: string[];
const unavailable = { status: 500, name: "InternalServerError" };

beforeEach(async () => {
  faults = {};
  calls = [];
  const { port } = await startStubAws();
  const gate = createServer((request, response) => {
    const { method, headers } = request;
    const scope = readCredentialScope(headers.authorization);
    if (!scope) {
      const keys = { accessKeyId: "SSO", secretAccessKey: "s", sessionToken: "t" };
      return void response.end(
        JSON.stringify({ roleCredentials: { ...keys, expiration: Date.now() + 3_600_000 } }),
      );
    }
    const { region, service, accessKeyId } = scope;
    calls.push(`${region} ${service} ${accessKeyId}`);
    const fault = faults[region] ?? faults[`${region} ${service}`];
    if (fault === "hang") return;
    if (fault === "reset") return void response.destroy();
    if (fault) {
      const xml = `<ErrorResponse><Error><Code>${fault.name}</Code></Error></ErrorResponse>`;
      const json = JSON.stringify({ __type: fault.name, message: "try later" });
      return void response.writeHead(fault.status).end(service === "sts" ? xml : json);
    }
    const upstream = forward({ host: "127.0.0.1", port, method, headers }, (answer) =>
      answer.pipe(response),
    );
    request.pipe(upstream.on("error", () => response.destroy()));
  });
  const home = folderWith({});
  const cache = join(home, ".aws/sso/cache");
  mkdirSync(cache, { recursive: true });
  writeFileSync(join(home, ".aws/config"), config);
  writeFileSync(
    join(cache, `${createHash("sha1").update(startUrl).digest("hex")}.json`),
    JSON.stringify({ accessToken: "token", expiresAt: new Date(Date.now() + 3_600_000) }),
  );
  for (const name of Object.keys(process.env))
    if (name.startsWith("AWS_")) vi.stubEnv(name, undefined);
  vi.stubEnv("HOME", home);
  vi.stubEnv("AWS_EC2_METADATA_DISABLED", "true");
  vi.stubEnv("AWS_ENDPOINT_URL", `http://127.0.0.1:${await listen(gate)}`);
  vi.stubEnv("AWS_PROFILE", "role");
});

afterEach(() => void vi.unstubAllEnvs());

describe("a role profile", () => {
  const { network, region } = stubBroker;
  const brokers = [
    { broker: "b", region: profileRegion },
    { broker: "a", region },
  ];

  test.for(Object.entries(openers))("opens the %s without its own region", async ([, open]) => {
    faults[profileRegion] = unavailable;
    await (await open(process.env as Record<string, string>)).close();
    expect(calls[0]).toBe(`${region} sts KEYS`);
  });

  test("reads a bridge's secret without its own region", async () => {
    faults[profileRegion] = unavailable;
    await loadLogin({ secretId: "login", region }, 20_000);
    expect(calls.at(-1)).toBe(`${region} secretsmanager ROLE`);
  });

  test("fails over from its own region", async () => {
    faults[profileRegion] = unavailable;
    const problems: string[] = [];
    const connection = await connect({
      network,
      brokers,
      onProblem: ({ message }) => problems.push(message),
    });
    onTestFinished(connection.close);
    expect(connection.broker).toBe("a");
    expect(problems).toContainEqual(expect.stringContaining(`with STS in ${profileRegion}`));
  });

  test("lets the admin API reach the other brokers", async () => {
    faults[profileRegion] = unavailable;
    const admin = await connectAdmin({ network, brokers, timeoutMs: 20_000 });
    onTestFinished(admin.close);
    expect(await admin.listScheduled()).toMatchObject({ unreachable: [{ broker: "b" }] });
  });

  test.for(["hang", { status: 403, name: "RegionDisabledException" }] as const)(
    "uses its own region if STS at the broker fails with %j",
    async (fault) => {
      faults[`${region} sts`] = fault;
      await (await connect(stubBroker)).close();
      expect(calls).toContain(`${profileRegion} sts KEYS`);
      expect(calls).toContain(`${region} dynamodb ROLE`);
    },
  );
});

test.for([
  ["sso", "dynamodb"],
  ["sso-role", "sts"],
])("the profile %s signs in at its sso_region", async ([profile, service]) => {
  // The SSO call is not signed, so only its client shows the region.
  const send = vi.spyOn(Object.getPrototypeOf(DynamoDBClient.prototype), "send");
  onTestFinished(() => send.mockRestore());
  vi.stubEnv("AWS_PROFILE", profile);
  faults[profileRegion] = unavailable;
  await (await connect(stubBroker)).close();
  const clients = send.mock.contexts as DynamoDBClient[];
  const sso = clients.find((client) => client.config.serviceId === "SSO");
  expect(await sso?.config.region()).toBe("ca-central-1");
  expect(calls[0]).toBe(`${stubBroker.region} ${service} SSO`);
});

describe("connect without DynamoDB", () => {
  function connectWith(fault: (typeof faults)[string]): Promise<unknown> {
    vi.stubEnv("AWS_PROFILE", "keys");
    faults[`${stubBroker.region} dynamodb`] = fault;
    return connect(stubBroker).catch((error: unknown) => error);
  }

  test("throws STORE_UNAVAILABLE, which still passes for the SDK's error", async () => {
    const error = await connectWith(unavailable);
    expect([error instanceof SpanMqError, error instanceof InternalServerError]).toEqual([
      true,
      true,
    ]);
    expect(error).toMatchObject({
      code: "STORE_UNAVAILABLE",
      name: "InternalServerError",
      message: expect.stringMatching(/broker a.*try later/),
      $metadata: { httpStatusCode: 500 },
      cause: { message: "try later" },
    });
  });

  test("throws STORE_UNAVAILABLE for a timeout, and keeps it as the cause", async () => {
    const timeout = Object.assign(new Error("slow"), { name: "TimeoutError", code: "ETIMEDOUT" });
    const send = vi.spyOn(DynamoDBClient.prototype, "send").mockRejectedValue(timeout);
    onTestFinished(() => send.mockRestore());
    expect(await connectWith(unavailable)).toMatchObject({
      code: "STORE_UNAVAILABLE",
      cause: timeout,
    });
  });

  test("throws the same error from the calls of an open connection", async () => {
    const connection = await connect({ ...stubBroker, clientID: "app", onProblem: () => {} });
    onTestFinished(connection.close);
    faults[`${stubBroker.region} dynamodb`] = unavailable;
    const error = { code: "STORE_UNAVAILABLE", name: "InternalServerError" };
    await expect(connection.request("jobs", "1")).rejects.toMatchObject(error);
    await expect(connection.subscribeDurable("news", "a", () => {})).rejects.toMatchObject({
      code: "ANNOUNCE_FAILED",
      cause: error,
    });
  });

  test.for([
    [{ status: 400, name: "ThrottlingException" }, "STORE_UNAVAILABLE"],
    [{ status: 400, name: "AccessDeniedException" }, undefined],
    ["reset", "STORE_UNAVAILABLE"],
  ] as const)("gives %j the code %s", async ([fault, code]) => {
    const error = await connectWith(fault);
    expect(error).toBeInstanceOf(Error);
    expect((error as SpanMqError).code).toBe(code);
  });
});
