import type { NetworkInput } from "../../core/config/define-network.ts";
import { type Endpoints, environmentFor } from "../../local/http/endpoints.ts";
import { startNetwork } from "../../local/network.ts";
import { type Broker, startBroker } from "../../test/brokers/support/broker.ts";
import { type JavaProcess, prepareJava, startJava } from "../../test/brokers/support/java.ts";
import type { GatewayProcess } from "../gateway/gateway.entry.ts";
import { type Child, startChild } from "../harness/child.ts";
import { startDelayProxy } from "../harness/delay-proxy.ts";
import { type BrokerHandle, benchNetwork, createBrokerHandle } from "../harness/network.ts";
import { assumptions } from "../model/assumptions.ts";

export interface Setup {
  readonly application: JavaProcess;
  readonly activemq: Broker;
  /** The SpanMQ broker. This handle's SDK clients reach the emulators without the added delay. */
  readonly broker: BrokerHandle;
  readonly gateway: Child<GatewayProcess>;
  /** The OpenWire ports of the gateways in that process. Only the last has atomic commits. */
  readonly ports: { readonly plain: number; readonly deferring: number; readonly atomic: number };
}

const { region } = benchNetwork.brokers.a;
const network = {
  network: benchNetwork.network,
  brokers: {
    a: {
      region,
      queues: ["orders", "orders.out", "orders.fifo", "quotes", "direct"],
      destinationPolicies: [
        { destination: "queue://orders.fifo", home: "a" },
        { destination: "queue://direct", direct: true },
      ],
    },
  },
} satisfies NetworkInput;

/** Unlike the tests' JVMs, these use all compilers, as in production. */
const flags = ["-XX:+UseParallelGC", "-Xmx512m"];

/** Starts ActiveMQ, the Java application, and a broker with its gateways. */
export async function startProcesses(cleanUp: AsyncDisposableStack): Promise<Setup> {
  prepareJava();
  const activemq = await startBroker("classic", { isOnDisk: true, flags });
  cleanUp.defer(activemq.stop);
  const application = await startJava("JmsBenchmark", {}, { flags });
  cleanUp.defer(application.kill);

  async function delay(endpoint: string, roundTripMs: number): Promise<string> {
    const proxy = await startDelayProxy(Number(new URL(endpoint).port), roundTripMs);
    cleanUp.defer(() => void proxy.close());
    return `http://127.0.0.1:${proxy.port}`;
  }

  const undelayed = Promise.withResolvers<Endpoints>();
  const local = await startNetwork(network, {
    async before(services) {
      undelayed.resolve(services);
      const sqs = await delay(services.sqs, assumptions.callMs.sqs);
      const dynamodb = await delay(services.dynamodb, assumptions.callMs.dynamodb);
      return { ...services, sqs, dynamodb };
    },
  });
  cleanUp.defer(() => local.stop());
  await local.waitForRouting();
  const endpoints = await undelayed.promise;
  const broker = createBrokerHandle(
    { ...local, endpoints, environmentFor: () => environmentFor(endpoints, region) },
    "a",
  );

  const entry = new URL("../gateway/gateway.entry.ts", import.meta.url);
  const gateway = cleanUp.use(startChild<GatewayProcess>(entry, local.environmentFor(region)));
  const plain = await gateway.call("start", network.network, "a", { atomicCommits: false });
  const deferring = await gateway.call("start", network.network, "a", {
    atomicCommits: false,
    deferDeletes: true,
  });
  const atomic = await gateway.call("start", network.network, "a");
  const ports = { plain: plain.OpenWire, deferring: deferring.OpenWire, atomic: atomic.OpenWire };
  return { application, activemq, broker, gateway, ports };
}
