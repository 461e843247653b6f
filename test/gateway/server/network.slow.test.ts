import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { connect } from "node:net";
import { join } from "node:path";
import { afterAll, beforeAll, expect, onTestFinished, test, vi } from "vitest";
import { createGateway } from "../../../gateway/index.ts";
import { type LocalNetwork, startNetwork } from "../../../local/index.ts";
import { createDirectory, startCli } from "../../cli/run-cli.ts";
import { eventually } from "../../support/eventually.ts";
import { acceptIn, connectJms } from "../jms/jms-client.ts";
import { createCertificate } from "./certificate.ts";
import { fuzzGateway } from "./fuzz.ts";
import { connectClient } from "./start-listener.ts";

const configuration = {
  network: "shop",
  brokers: { us: { region: "us-east-1", queues: ["q", "local", "command"] } },
};
const getBroker = () => ({
  network: "shop",
  broker: "us",
  env: network.environmentFor("us-east-1"),
});
const getLocalPort = () => Number(new URL(network.gatewayUrls.us ?? "").port);
let network: LocalNetwork;

beforeAll(async () => {
  vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
  vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");
  network = await startNetwork(configuration, { gateway: { deferDeletes: true, onProblem() {} } });
});

afterAll(() => network.stop());

test("the command serves metrics, reloads TLS, and waits for an acknowledgement on SIGTERM", async () => {
  const { cert, key } = createCertificate();
  const login = { username: "shop", password: "s3cret" };
  const cwd = createDirectory({ "cert.pem": cert, "key.pem": key });
  const cli = startCli(
    [
      ...["gateway", "--network", "shop", "--broker", "us", "--listen", "127.0.0.1:0", "--json"],
      ...["--tls-cert", "cert.pem", "--tls-key", "key.pem", "--health-port", "0"],
      ...["--drain-timeout", "2m"],
    ],
    {
      cwd,
      env: { ...getBroker().env, SPANMQ_GATEWAY_USERS: JSON.stringify(login) },
    },
  );
  const line = (await cli.waitFor("stdout", "listening")).split("\n").findLast(Boolean);
  const { url, healthUrl } = JSON.parse(line ?? "");
  expect(url).toMatch(/^amqps:\/\/127\.0\.0\.1:/);
  const port = Number(new URL(url).port);
  const secure = { transport: "tls", ca: cert, servername: "localhost" } as const;
  await expect(connectClient(port, { ...secure, ...login, password: "guess" })).rejects.toThrow();
  const client = await connectClient(port, { ...secure, ...login });
  await client.send("order 1");
  const receiver = client.connection.open_receiver({ source: "q", autoaccept: false });
  const [{ message, delivery }] = await once(receiver, "message");
  expect(message.body).toBe("order 1");

  const metrics = await (await fetch(`${healthUrl}/metrics`)).text();
  for (const name of ["connections", "violations_total", "sent_messages_total"])
    expect(metrics).toContain(`spanmq_gateway_${name}{network="shop",broker="us"} 1\n`);

  const renewed = createCertificate();
  writeFileSync(join(cwd, "cert.pem"), renewed.cert);
  writeFileSync(join(cwd, "key.pem"), renewed.key);
  await cli.waitFor("stdout", "reloaded");
  await connectClient(port, { ...secure, ...login, ca: renewed.cert });

  cli.child.kill("SIGTERM");
  await cli.waitFor("stdout", "draining");
  const health = await fetch(`${healthUrl}/health`);
  expect([health.status, await health.json()]).toMatchObject([503, { state: "draining" }]);
  delivery.accept();
  expect(await client.ended).toMatchObject({ condition: "amqp:connection:forced" });
  const { code, stdout } = await cli.result;
  expect(code).toBe(0);
  expect(stdout).toContain('"acknowledgedCount":1');
  expect(stdout).toContain('"event":"warning","code":"CONNECTION_REFUSED"');
});

test("a client cannot write lines of the log", async () => {
  const logged = Promise.withResolvers<string>();
  const onProblem = ({ message }: Error) => message.includes("forged") && logged.resolve(message);
  await using gateway = await createGateway({ ...getBroker(), port: 0, onProblem });
  const { connection } = await connectClient(gateway.port, { container_id: "a\nforged" });
  const sender = connection.open_sender({ target: {}, snd_settle_mode: 1 } as never);
  sender.on("sender_error", () => {});
  await once(sender, "sendable");
  sender.send({ body: "has no address" });
  expect(await logged.promise).toContain(String.raw`a\u000aforged`);
});

test("fails to start for a missing broker or a port in use", async () => {
  await expect(createGateway({ ...getBroker(), broker: "eu", port: 0 })).rejects.toMatchObject({
    code: "BROKER_NOT_FOUND",
  });
  await expect(createGateway({ ...getBroker(), port: getLocalPort() })).rejects.toThrow(
    "choose another address or port for AMQP",
  );
});

test("a local network's gateway survives damaged conversations", async () => {
  const bystander = await connectClient(getLocalPort());
  await fuzzGateway(getLocalPort(), 200);
  await bystander.send("still here");
});

test("health fails while SQS or DynamoDB is unreachable, and recovers", async () => {
  await using gateway = await createGateway({
    ...getBroker(),
    port: 0,
    healthPort: 0,
    onProblem() {},
    healthCheckIntervalMs: 200,
    healthCheckTimeoutMs: 3_000,
  });
  const client = await connectClient(gateway.port);
  const readStatus = async () => (await fetch(`${gateway.healthUrl}/health`)).status;
  await eventually(readStatus).toBe(200);
  for (const service of ["sqs", "dynamodb"] as const) {
    network.fail("us", { service });
    await eventually(readStatus).toBe(503);
    network.restore("us");
    await eventually(readStatus).toBe(200);
  }
  await client.send("without `failover`, the connection stays");
});

/** Without `deferDeletes`, this commit would lose its connection. */
async function commitWhileSqsIsDown(port: number, queue: string): Promise<void> {
  const client = await connectJms(port);
  onTestFinished(() => void client.crash());
  await (await client.createProducer(queue)).send("in");
  const coordinator = await client.createCoordinator();
  const id = await coordinator.begin();
  await acceptIn(id, await (await client.createConsumer(queue)).take(1));
  network.fail("us", { service: "sqs" });
  onTestFinished(() => network.restore("us"));
  await coordinator.commit(id);
}

test("a local network's gateway can defer deletes", async () => {
  await expect(commitWhileSqsIsDown(getLocalPort(), "local")).resolves.toBeUndefined();
});

test("the command counts a delete that fails after its commit, with --defer-deletes", async () => {
  const flags = ["--network", "shop", "--broker", "us", "--listen", "0", "--health-port", "0"];
  const cli = startCli(["gateway", ...flags, "--defer-deletes", "--json"], {
    env: getBroker().env,
  });
  onTestFinished(() => void cli.child.kill("SIGKILL"));
  const line = (await cli.waitFor("stdout", "listening")).split("\n").findLast(Boolean);
  const { url, healthUrl } = JSON.parse(line ?? "");
  await commitWhileSqsIsDown(Number(new URL(url).port), "command");
  await cli.waitFor("stdout", "could not delete message");
  await eventually(async () => (await fetch(`${healthUrl}/metrics`)).text()).toContain(
    'spanmq_gateway_failed_deletes_total{network="shop",broker="us"} 1\n',
  );
});

test("the command refuses connections with --failover while its broker is down", async () => {
  network.fail("us", { service: "sqs" });
  onTestFinished(() => network.restore("us"));
  const flags = ["--network", "shop", "--broker", "us", "--listen", "0", "--failover", "--json"];
  const cli = startCli(["gateway", ...flags], { env: getBroker().env });
  onTestFinished(() => void cli.child.kill("SIGKILL"));
  const output = await cli.waitFor("stdout", "listening");
  expect(output).toContain("refuses connections until its broker recovers");
  const { url } = JSON.parse(output.split("\n").findLast(Boolean) ?? "");
  const socket = connect(Number(new URL(url).port), "127.0.0.1");
  await expect(once(socket, "connect")).rejects.toMatchObject({ code: "ECONNREFUSED" });
});
