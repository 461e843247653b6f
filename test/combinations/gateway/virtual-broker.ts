import { onTestFinished } from "vitest";
import { connectAdmin } from "../../../admin/index.ts";
import { connect } from "../../../client/index.ts";
import { createGateway, type GatewayOptions } from "../../../gateway/index.ts";
import { connectJms, type JmsClient } from "../../gateway/jms/jms-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Call } from "../../support/virtual-aws/sdk.ts";
import { startVirtualNetwork } from "../../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "../enforced-account.ts";

type Consumer = Awaited<ReturnType<JmsClient["createConsumer"]>>;

const region = "us-east-1";
const us = {
  region,
  queues: ["replies", "answers"],
  topics: ["prices", "news", "ordered.fifo"],
  largeMessages: true,
  destinationPolicies: [
    { destination: "topic://>", redeliveryPolicy: { maximumRedeliveries: 1 } },
    { destination: "topic://news", redeliveryPolicy: { initialRedeliveryDelay: 60_000 } },
  ],
};

/** Deploys a broker with the default `subscriptionGrace`, in memory and on a virtual clock. */
export async function startBroker(onCall?: (call: Call) => void) {
  const { stacks } = prepareNetwork({ brokers: { us } });
  const calls: Call[] = [];
  const killed = new Set<string | undefined>();
  let receivesFailUntil = 0;
  function observe(call: Call): void {
    if (killed.has(call.caller)) throw new Error("the process has been killed");
    if (call.operation === "ReceiveMessage" && Date.now() < receivesFailUntil)
      throw new Error("SQS is throttling");
    onCall?.(call);
    calls.push(call);
  }
  const aws = await startVirtualNetwork(stacks, { observe });
  const location = aws.locate("us");
  const publisher = await connect({ network: "shop", ...location });
  let gatewayCount = 0;

  async function startGateway(options: Partial<GatewayOptions> = {}, role = "AROAGATEWAY") {
    const caller = `${role}:task-${gatewayCount++}`;
    const problems: string[] = [];
    const gateway = await createGateway({
      network: "shop",
      ...location,
      env: { ...location.env, AWS_SESSION_TOKEN: caller },
      port: 0,
      drainTimeoutMs: 0,
      onProblem: ({ message }) => problems.push(message),
      ...options,
    });
    onTestFinished(gateway.close);
    return {
      ...gateway,
      problems,
      connect(clientID?: string, user = options.users?.[0]) {
        return connectJms(gateway.port, clientID, "rhea", user);
      },
      /** None of its further calls reaches AWS. */
      kill() {
        killed.add(caller);
        return gateway.close();
      },
    };
  }

  return {
    aws,
    publisher,
    startGateway,
    /** Waits for the open polls to end. Further ones fail for the given time. */
    async delayReceives(durationMs: number) {
      const longPollMs = 21_000;
      receivesFailUntil = Date.now() + longPollMs + durationMs;
      await sleep(longPollMs);
    },
    connectAdmin: () => connectAdmin({ network: "shop", brokers: [location] }),
    countCalls: (name: string) => calls.filter(({ operation }) => operation === name).length,
  };
}

export function topic(address: string, source: object = {}) {
  return { address, capabilities: ["topic"], ...source };
}

export function acceptAll(consumer: Consumer): Consumer {
  consumer.receiver.on("message", ({ delivery }) => {
    delivery.accept();
    consumer.receiver.add_credit(1);
  });
  return consumer;
}
