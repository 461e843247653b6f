import { randomBytes } from "node:crypto";
import type { TestContext } from "vitest";
import { type AdminClient, connectAdmin } from "../../../admin/index.ts";
import {
  type Client,
  type ConsumeOptions,
  connect,
  type SpanMqMessage,
} from "../../../client/index.ts";
import { getBrokerConfig } from "../../../core/config/network.ts";
import { brokerId } from "../../../core/ids.ts";
import { buildPolicyDocument, type GrantSelection } from "../../../infra/access/policy-document.ts";
import { getTopology } from "../../../infra/config/topology.ts";
import { parseNetworkOrThrow } from "../../../infra/network/read-network.ts";
import { regions, type Variables } from "../../support/e2e/account.ts";
import type { Cloud } from "../../support/e2e/cloud.ts";
import { assumeRole, createRole } from "../../support/e2e/roles.ts";
import { extended, getRoleArn, network, probeNetwork } from "./networks.ts";

export type BrokerName = keyof typeof regions;

/** A link whose peer is not deployed yet retries at the next tick, up to a minute later. */
export const timeoutMs = 90_000;
export const polling = { timeout: timeoutMs, interval: 500 };

/** The applications and operators of one test. Each has its own role, with only its grants. */
export class Actors {
  readonly cloud: Cloud;
  readonly #opened: { close(): unknown }[] = [];

  constructor(cloud: Cloud) {
    this.cloud = cloud;
  }

  /** Creates a role with the policy that `spanmq policy` prints, and returns its ARN. */
  createRole(broker: BrokerName, grants: GrantSelection, input = extended): Promise<string> {
    const parsed = parseNetworkOrThrow(input, this.cloud.account);
    const topology = getTopology(getBrokerConfig(parsed, brokerId(broker)), parsed.brokers);
    const name = [...Object.keys(grants), randomBytes(4).toString("hex")].join("-");
    return this.createNamedRole(name, JSON.stringify(buildPolicyDocument(topology, grants)));
  }

  createNamedRole(name: string, policy?: string): Promise<string> {
    const account = { id: this.cloud.account, env: this.cloud.environmentFor(regions.us) };
    return createRole(account, `spanmq-${probeNetwork}-${name}`, policy);
  }

  /** Returns the environment of an application with a new role. */
  async signIn(broker: BrokerName, grants: GrantSelection, input = extended): Promise<Variables> {
    const roleArn = await this.createRole(broker, grants, input);
    return assumeRole(this.cloud.environmentFor(regions[broker]), roleArn);
  }

  /** Returns the cloud as an application sees it that sends and consumes at both brokers. */
  async signInEverywhere(destinations: readonly string[], input = extended): Promise<Cloud> {
    const grants = { send: destinations, consume: destinations };
    const us = await this.signIn("us", grants, input);
    const eu = await this.signIn("eu", grants, input);
    return { ...this.cloud, environmentFor: (region) => (region === regions.us ? us : eu) };
  }

  async connect(broker: BrokerName, grants: GrantSelection, clientID?: string): Promise<Client> {
    const env = await this.signIn(broker, grants);
    const connection = await connect({ network, broker, env, ...(clientID && { clientID }) });
    this.#opened.push(connection);
    return connection;
  }

  /** Starts a consumer or subscriber, and returns a list that grows as its messages arrive. */
  async collect(
    broker: BrokerName,
    destination: string,
    options: ConsumeOptions = {},
  ): Promise<SpanMqMessage[]> {
    const connection = await this.connect(broker, { consume: [destination] });
    const received: SpanMqMessage[] = [];
    const start = destination.startsWith("topic://") ? connection.subscribe : connection.consume;
    await start(destination, (message) => void received.push(message), options);
    await connection.ready({ timeout: timeoutMs });
    return received;
  }

  /** These roles have only the managed policies that the stacks attach. */
  async openAdmin(role: "operators" | "viewers" = "operators"): Promise<AdminClient> {
    const env = await assumeRole(this.cloud.environmentFor(regions.us), getRoleArn(role));
    const admin = await connectAdmin({ network, broker: "us", env, timeoutMs });
    this.#opened.push(admin);
    return admin;
  }

  async close(): Promise<void> {
    await Promise.all(this.#opened.splice(0).map((each) => each.close()));
  }
}

export type Scenario = (actors: Actors, context: TestContext) => Promise<void>;

/** Too large for SQS. */
export const largeBody = "x".repeat(1_100_000);

/** Returns the bodies, with a large one shortened so that a failure stays readable. */
export function listTexts(messages: readonly SpanMqMessage[]): string[] {
  return messages.map(({ text }) => (text === largeBody ? "large" : text.slice(0, 200)));
}
