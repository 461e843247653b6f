// A scripted ActiveMQ faces the real stacks, under the policy that `spanmq policy` prints.

import { onTestFinished } from "vitest";
import { createGateway, type GatewayOptions } from "../../gateway/index.ts";
import type { GrantSelection } from "../../infra/access/policy-document.ts";
import { type ConnectorOptions, connectAsActiveMq } from "../support/fake-activemq.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";
import { regions } from "./network.ts";

export const everything = ["queue://>", "topic://>"];
export const allGrants = { send: everything, consume: everything };
export const login = { username: "dc1", password: "peer-password" };
export const virtualQueue = "queue://Consumer.a.VirtualTopic.x";
export const ignore = () => {};

export const network = {
  bestEffortFifoQueues: ["steps.fifo"],
  defaults: {
    queues: [
      "orders",
      "jobs",
      "unaudited",
      "steps.fifo",
      "ledger.fifo",
      "Consumer.a.VirtualTopic.x",
    ],
    topics: ["prices", "news", "VirtualTopic.x"],
    destinationPolicies: [
      { destination: "queue://ledger.fifo", home: "us" },
      { destination: "queue://unaudited", enableAudit: false },
      // Such a topic's messages go straight to SNS, where IAM can deny them.
      { destination: "topic://news", enableAudit: false },
    ],
  },
  brokers: { us: { region: regions.us, autoCreateDestinations: [], useVirtualDestSubs: true } },
};
/** A second broker makes a test several times as costly. */
export const linked = {
  ...network,
  brokers: { ...network.brokers, eu: { region: regions.eu } },
  links: ["us <-> eu"],
};

export async function start(
  grants: GrantSelection = allGrants,
  options: Partial<GatewayOptions> = {},
  input: object = network,
) {
  const account = await startEnforcedAccount(prepareNetwork(input));
  const role = account.grant("gateway", grants);
  const application = account.grant("application", allGrants);
  const operator = account.grant("operator", { operate: true });

  async function startGateway(broker: "us" | "eu") {
    const gateway = await createGateway({
      ...role.options,
      ...role.at(broker),
      ...{ port: 0, openwirePort: 0, drainTimeoutMs: 0, users: [{ ...login, peer: true }] },
      // Some of the broker's destinations have no audit.
      atomicCommits: false,
      ...options,
    });
    onTestFinished(gateway.close);
    return gateway;
  }

  const gateway = await startGateway("us");
  return {
    ...account,
    gateway,
    startGateway,
    us: await application.connect(),
    admin: await operator.connectAdmin(),
    listProblems: () => role.problems.map(({ message }) => message),
    async connectPeer(connector: ConnectorOptions = {}, { openwirePort = 0 } = gateway) {
      const peer = await connectAsActiveMq(openwirePort, { ...login, ...connector });
      onTestFinished(() => peer.client.crash());
      return peer;
    },
  };
}

/** The network, with other settings at the gateway's broker. */
export function prepareWith(settings: object) {
  const us = { ...network.brokers.us, ...settings };
  return prepareNetwork({ ...network, brokers: { us } });
}
