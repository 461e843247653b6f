import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import type { SendMessageBatchRequestEntry } from "@aws-sdk/client-sqs";
import { expect, onTestFinished, test } from "vitest";
import { connect } from "../../client/index.ts";
import { brokerFeatures } from "../../core/broker/previous-release.ts";
import { aBrokerConfig } from "../support/broker-config.ts";
import { networkOf, pair } from "../support/simulator/topologies.ts";
import { decodeSent } from "./decode-sent.ts";
import { listen, stubBroker } from "./stub-aws.ts";

interface Input extends SendMessageBatchRequestEntry {
  readonly Key?: object;
  readonly QueueUrl?: string;
  readonly Entries?: SendMessageBatchRequestEntry[];
}

const config = aBrokerConfig(networkOf(pair), "a");
const brokerRecord = {
  config,
  version: 1,
  keys: [],
  peerKeys: {},
  features: brokerFeatures,
  counter: 1_000,
};

/** Accepts every send, but closes the socket instead of answering the SDK's first attempt. */
async function startLossyAws() {
  const acceptedIds: string[] = [];
  const server = createServer(async (request, response) => {
    const input = (await json(request).catch(() => ({}))) as Input;
    const { Key, QueueUrl, Entries = [input] } = input;
    if (QueueUrl?.endsWith("ingress")) {
      acceptedIds.push(...Entries.map((entry) => decodeSent(entry).id));
      if (request.headers["amz-sdk-request"]?.includes("attempt=1")) return response.destroy();
    }
    const Item = { ...Key, v: { S: JSON.stringify(brokerRecord) }, rev: { N: "1" } };
    const Successful = Entries.map(({ Id }) => ({ Id, MessageId: Id }));
    return response.end(JSON.stringify(Key ? { Item } : { Successful }));
  });
  const env = {
    AWS_ACCESS_KEY_ID: "test",
    AWS_SECRET_ACCESS_KEY: "test",
    AWS_ENDPOINT_URL: `http://127.0.0.1:${await listen(server)}`,
  };
  return { env, acceptedIds };
}

test.for([
  { kind: "plain", lingerMs: 0 },
  { kind: "plain", lingerMs: 20 },
  { kind: "failover", lingerMs: 20 },
])(
  "the SDK's retry keeps each id on a $kind connection with lingerMs $lingerMs",
  async ({ kind, lingerMs }) => {
    const { env, acceptedIds } = await startLossyAws();
    const { network, ...broker } = stubBroker;
    const connection =
      kind === "plain"
        ? await connect({ network, ...broker, env, lingerMs })
        : await connect({ network, brokers: [broker], env, lingerMs });
    onTestFinished(() => connection.close());
    const sharedOptions = {};
    const ids = await Promise.all([1, 2, 3].map(() => connection.send("jobs", "m", sharedOptions)));
    expect(new Set(ids).size).toBe(3);
    expect(acceptedIds.toSorted()).toEqual([...ids, ...ids].sort());
  },
);
