// Runs a gateway in a process of its own, as `spanmq gateway` does.

import { subscribe } from "node:diagnostics_channel";
import { tuneHeap } from "../../cli/servers/heap.ts";
import { createGateway, type GatewayOptions } from "../../gateway/index.ts";
import { abortRun } from "../client/contender.ts";
import { serveParent } from "../harness/child.ts";
import type { Protocol } from "./protocols.ts";

let awsCallCount = 0;
subscribe("http.client.request.start", () => {
  awsCallCount += 1;
});

const methods = {
  /** Returns the port of each protocol. */
  async start(
    network: string,
    broker: string,
    options: Partial<GatewayOptions> = {},
  ): Promise<Record<Protocol, number>> {
    const ports = { port: 0, openwirePort: 0, stompPort: 0 };
    const gateway = await createGateway({ network, broker, ...ports, ...options, onProblem });
    tuneHeap();
    const { port, openwirePort = 0, stompPort = 0 } = gateway;
    return { AMQP: port, OpenWire: openwirePort, STOMP: stompPort };
  },
  countAwsCalls: async (): Promise<number> => awsCallCount,
  async readCpuMicros(): Promise<number> {
    const { user, system } = process.cpuUsage();
    return user + system;
  },
  readResidentMegabytes: async (): Promise<number> => process.memoryUsage.rss() / 1e6,
};
export type GatewayProcess = typeof methods;

serveParent(methods);

/** The gateway warns about order at the first use of a standard queue. */
function onProblem(problem: Error): void {
  if (!problem.message.includes("standard queues keep no order")) abortRun(problem);
}
