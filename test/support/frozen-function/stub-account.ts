import { randomUUID } from "node:crypto";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { onTestFinished } from "vitest";
import { createAddressResolver } from "../../../aws/addresses.ts";
import { sha256 } from "../../../aws/crypto/keys.ts";
import { encodeValue, toRowKey } from "../../../aws/dynamodb/rows.ts";
import { brokerFeatures } from "../../../core/broker/previous-release.ts";
import type { NetworkInput } from "../../../core/config/define-network.ts";
import { aBrokerConfig } from "../broker-config.ts";
import { createTableOperations, type Input } from "../virtual-aws/tables.ts";
import { latencyHeader } from "./protocol.ts";

export interface StubCall {
  /** Such as `GetItem` or `SendMessageBatch`. */
  readonly action: string;
  readonly region: string;
  readonly input: Input;
}

/** Serves a network's tables on loopback, and accepts every SQS call. No broker runs. */
export class StubAccount {
  readonly calls: StubCall[] = [];
  readonly tables = createTableOperations();
  /** The instances' time. Add to it to keep them frozen for that long. */
  now = Date.now();
  /** A call takes effect at once, and its answer takes this long. `Infinity` makes it hang. */
  getLatencyMs: (call: StubCall) => number = () => 5;
  /** Returns an output in place of the usual one, or throws an error with the name of AWS's. */
  override: (call: StubCall) => object | undefined = () => undefined;
  #network: NetworkInput;
  readonly #server = createServer((request, response) => {
    this.#respond(request, response).catch(() => response.destroy());
  });

  private constructor(network: NetworkInput) {
    this.#network = network;
    this.deploy(network);
  }

  /** Runs until the test ends. */
  static async start(network: NetworkInput): Promise<StubAccount> {
    const account = new StubAccount(network);
    const server = Object.assign(account.#server, { keepAliveTimeout: 0 });
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    onTestFinished(() => server.close().closeAllConnections());
    return account;
  }

  /** Stores each broker's record, with any further fields that are given for that broker. */
  deploy(network: NetworkInput, fields: Readonly<Record<string, object>> = {}): void {
    this.#network = network;
    for (const broker of Object.keys(network.brokers)) {
      const { stateTable, auditTable } = this.#getAddresses(broker);
      for (const TableName of [stateTable, auditTable]) this.tables.CreateTable({ TableName });
      const config = aBrokerConfig(network, broker);
      const record = { config, version: 1, keys: [], peerKeys: {}, features: brokerFeatures };
      this.writeState(broker, ["broker", "", "broker"], { ...record, ...fields[broker] });
    }
  }

  writeState(broker: string, row: Parameters<typeof toRowKey>, value: object): void {
    const key = toRowKey(...row);
    const Item = { ...key, v: { S: encodeValue(key, value) }, rev: { N: String(this.now) } };
    this.tables.PutItem({ TableName: this.#getAddresses(broker).stateTable, Item });
  }

  /** Returns the variables of a function at the first broker. */
  getEnvironment(): Record<string, string> {
    const [broker = ""] = Object.keys(this.#network.brokers);
    return {
      AWS_ENDPOINT_URL: `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`,
      AWS_EC2_METADATA_DISABLED: "true",
      AWS_REGION: this.#getAddresses(broker).location.region,
      AWS_ACCESS_KEY_ID: "test",
      AWS_SECRET_ACCESS_KEY: "test",
      SPANMQ_NETWORK: this.#network.network,
      SPANMQ_BROKER: broker,
    };
  }

  #getAddresses(broker: string) {
    return createAddressResolver(aBrokerConfig(this.#network, broker), sha256).own;
  }

  async #respond(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const call = {
      action: String(request.headers["x-amz-target"]).split(".")[1] ?? "",
      region: request.headers.authorization?.split("/")[2] ?? "",
      input: await json(request),
    };
    this.calls.push(call);
    // The SDK would take the real date for clock skew.
    response.sendDate = false;
    response.setHeader(latencyHeader, this.getLatencyMs(call));
    try {
      response.end(JSON.stringify(this.override(call) ?? this.#answer(call)));
    } catch (error) {
      const { name, message, Item } = error as Input;
      response.statusCode = 400;
      response.end(JSON.stringify({ __type: name, message, Item }));
    }
  }

  #answer({ action, input }: StubCall): object {
    if (action in this.tables) return this.tables[action as keyof typeof this.tables](input) ?? {};
    const accept = ({ Id }: Input): object => ({ Id, MessageId: randomUUID() });
    return input.Entries ? { Successful: input.Entries.map(accept) } : accept(input);
  }
}
