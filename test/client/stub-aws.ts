import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createTlsServer, type ServerOptions } from "node:https";
import type { AddressInfo, Socket } from "node:net";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { onTestFinished } from "vitest";
import { connectAdmin, connectBridgeFunction } from "../../admin/index.ts";
import {
  createJmsBridge,
  type JmsBridgeOptions,
  snsTarget,
  spanMqSource,
  spanMqTarget,
  sqsSource,
} from "../../bridge/index.ts";
import { connect } from "../../client/index.ts";
import { brokerFeatures } from "../../core/broker/previous-release.ts";
import { createGateway } from "../../gateway/index.ts";
import { aBrokerConfig } from "../support/broker-config.ts";
import { networkOf, pair } from "../support/simulator/topologies.ts";

const config = aBrokerConfig(networkOf(pair), "a");
/** Serves as the broker's record, and as that of a health check's connection. */
const record = {
  config,
  version: 1,
  keys: [],
  peerKeys: {},
  features: brokerFeatures,
  counter: 1_000,
};
const region = config.brokers[0]?.region ?? "";
export const stubBroker = { network: config.network, broker: "a", region };

interface Call {
  readonly action: string;
  readonly accessKeyId: string | undefined;
  readonly body: string;
}

export interface StubAws {
  readonly port: number;
  readonly calls: Call[];
  readonly sockets: Set<Socket>;
  /** The next receive takes these. */
  readonly messages: object[];
  /** While this is set, every call is denied. */
  isDenying?: boolean;
  /** Replaces these fields in the record of the broker that has this name. */
  oldBroker?: {
    readonly name: string;
    readonly features: readonly string[] | undefined;
    readonly upgrade?: object;
  };
}

/** Answers for an idle broker, and never closes a socket itself. */
export async function startStubAws(tls?: ServerOptions): Promise<StubAws> {
  const calls: Call[] = [];
  const sockets = new Set<Socket>();

  async function respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const body = await text(request).catch(() => "");
    const target = request.headers["x-amz-target"]?.toString().split(".")[1];
    const action = target ?? new URLSearchParams(body).get("Action") ?? "Invoke";
    const accessKeyId = /Credential=(\w+)/.exec(request.headers.authorization ?? "")?.[1];
    calls.push({ action, accessKeyId, body });
    if (stub.isDenying)
      return void response.writeHead(400).end('{"__type":"AccessDeniedException"}');
    if (action === "ReceiveMessage" && stub.messages.length > 0)
      return void response.end(JSON.stringify({ Messages: stub.messages.splice(0) }));
    if (action === "ReceiveMessage") await sleep(20);
    response.end(target ? JSON.stringify(answerJson(stub, action, body)) : answerQuery(action));
  }

  const server = tls ? createTlsServer(tls, respond) : createServer(respond);
  server.keepAliveTimeout = 0;
  server.on("connection", (socket: Socket) => {
    sockets.add(socket.once("close", () => sockets.delete(socket)));
  });
  const stub: StubAws = { port: await listen(server), calls, sockets, messages: [] };
  return stub;
}

/** Listens on a free loopback port until the test ends. */
export async function listen(server: Server): Promise<number> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => server.close().closeAllConnections());
  return (server.address() as AddressInfo).port;
}

function answerJson({ oldBroker }: StubAws, action: string, body: string): object {
  const { Entries = [], TableName = "" } = JSON.parse(body || "{}");
  if (action === "GetItem" && !TableName.includes("absent")) {
    const isOld = oldBroker && TableName.includes(`-${oldBroker.name}-`);
    const stored = JSON.stringify(
      isOld ? { ...record, features: oldBroker.features, upgrade: oldBroker.upgrade } : record,
    );
    return { Item: { ...JSON.parse(body).Key, v: { S: stored }, rev: { N: "1" } } };
  }
  if (action === "GetSecretValue") return { SecretString: '{"username":"u","password":"p"}' };
  return { Successful: Entries.map(({ Id }: { Id: string }) => ({ Id, MessageId: Id })) };
}

function answerQuery(action: string): string {
  if (action === "Invoke") return '{"state":"running","counters":{}}';
  const keys =
    "<Credentials><AccessKeyId>ROLE</AccessKeyId><SecretAccessKey>s</SecretAccessKey>" +
    `<SessionToken>t</SessionToken><Expiration>${new Date().toJSON()}</Expiration></Credentials>`;
  const result = action.startsWith("AssumeRole") ? keys : "";
  return `<${action}Response><${action}Result>${result}</${action}Result></${action}Response>`;
}

type Environment = Record<string, string>;
type Opener = (env: Environment) => Promise<{ close(): Promise<void> }>;

/** Each opens something that calls AWS, and uses it. */
export const openers: Readonly<Record<string, Opener>> = {
  async connection(env) {
    return useConnection(await connect({ ...stubBroker, env }));
  },
  async "failover connection"(env) {
    const brokers = [
      { broker: "a", region },
      { broker: "absent", region },
    ];
    return useConnection(await connect({ network: config.network, brokers, env, onProblem() {} }));
  },
  async admin(env) {
    const admin = await connectAdmin({ ...stubBroker, env });
    await admin.listScheduled();
    await admin.send({ broker: "a", destination: "queue://jobs", body: "text" });
    return admin;
  },
  async "bridge control"(env) {
    const control = await connectBridgeFunction({ functionName: "bridge", region, env });
    await control.status();
    return control;
  },
  gateway: (env) => createGateway({ ...stubBroker, env, port: 0, healthPort: 0 }),
  "bridge between brokers": (env) =>
    startBridge({
      source: spanMqSource({ ...stubBroker, destination: "queue://in", env }),
      target: spanMqTarget({ ...stubBroker, destination: "queue://out", env }),
    }),
  "bridge with a role": (env) =>
    startBridge({
      source: sqsSource({ arn: `arn:aws:sqs:${region}:123456789012:in`, env }),
      target: snsTarget({
        arn: `arn:aws:sns:${region}:123456789012:out`,
        roleArn: "arn:aws:iam::123456789012:role/bridge",
        env,
      }),
    }),
};

async function useConnection(connection: Awaited<ReturnType<typeof connect>>): ReturnType<Opener> {
  await connection.consume("queue://jobs", () => {});
  await connection.send("queue://jobs", "text");
  return connection;
}

async function startBridge(ends: Pick<JmsBridgeOptions, "source" | "target">): ReturnType<Opener> {
  const bridge = createJmsBridge({ name: "b", qualityOfServiceMode: "DUPLICATES_OK", ...ends });
  await bridge.start();
  if (bridge.lastError) throw new Error(bridge.lastError);
  return { close: bridge.stop };
}
