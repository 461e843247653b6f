import { drawBasePolicy } from "../../support/base-policy.ts";
import { createFaultInjector, type FaultCounts } from "../../support/histories/fault-injector.ts";
import { createSeededRandom } from "../../support/hostile/random.ts";
import { drawDepthLag } from "../../support/memory/depth-lag.ts";
import type { SimulatedClient } from "../../support/simulator/client.ts";
import { type SimulatedNetwork, simulate } from "../../support/simulator/network.ts";
import { echoRequests, listTemporaryResources } from "../../support/simulator/replies.ts";
import type { Violation } from "../check.ts";
import { createVirtualFaults } from "../virtual/faults.ts";
import { changeOutage } from "../virtual/run.ts";
import { findRequestViolations, getRequestBody, type RequestResult } from "./check.ts";
import { generateRequestScenario, type RequestScenario, requestQueue } from "./scenario.ts";

export const oneReplyInvariant = "each reply ends in the right place once, and no inbox remains";

/** Outlasts the lease of a dead requester. */
const setupMs = 4 * 60_000;
/** Covers the redelivery of a crashed batch (six minutes) and the retries that follow it. */
const recoveryMs = 20 * 60_000;

/** Runs the seed's request/reply scenario, and returns its violations and fault counts. */
export async function checkRequestSeed(
  seed: number,
): Promise<{ readonly broken: readonly Violation[]; readonly faultCounts: FaultCounts }> {
  const scenario = generateRequestScenario(seed);
  try {
    const { faultCounts, ...result } = await runRequestScenario(scenario);
    const what = findRequestViolations(scenario, result);
    return { broken: what.length > 0 ? [{ invariant: oneReplyInvariant, what }] : [], faultCounts };
  } catch (error) {
    return {
      broken: [{ invariant: oneReplyInvariant, what: [String(error)] }],
      faultCounts: new Map(),
    };
  }
}

/** Sends the requests under faults, and collects the replies after recovery. */
export async function runRequestScenario(
  scenario: RequestScenario,
): Promise<RequestResult & { readonly faultCounts: FaultCounts }> {
  const { seed, network, replier, rounds, edges } = scenario;
  const injector = createFaultInjector(createSeededRandom(seed), (fault) => [
    `request/reply × ${fault}`,
  ]);
  let now = (): number => 0;
  const faults = createVirtualFaults(injector, () => now());
  // A replier that handled one request twice would rightly send two replies.
  const net = await simulate(network, {
    basePolicy: drawBasePolicy(seed),
    disturbance: { ...faults, handlers: () => 1 },
    ...drawDepthLag(seed),
    startupMs: 0,
  });
  now = net.now;
  await net.connect(replier).consume(requestQueue, {}, echoRequests(net, replier));
  const clients = await connectRequesters(net, scenario);
  await net.run(setupMs);

  injector.begin();
  for (const [number, round] of rounds.entries()) {
    changeOutage(net, round);
    for (const [index, client] of clients.entries()) {
      const replyTo = await client.createTemporary(scenario.requesters[index]?.kind);
      net.send(client.broker, requestQueue, [getRequestBody(index, number)], { replyTo });
    }
    await net.run(round.waitMs);
  }
  injector.end();
  for (const edge of edges) changeOutage(net, { step: "heal", edge });
  await net.run(recoveryMs);

  for (const [index, { ending }] of scenario.requesters.entries())
    if (ending === "stays") await clients[index]?.close();
  await net.run();
  return {
    replies: listReplies(net, clients),
    leftovers: listTemporaryResources(net),
    drainNotParked: faults.drainNotParked,
    faultCounts: injector.faultCounts,
  };
}

async function connectRequesters(
  net: SimulatedNetwork,
  { requesters }: RequestScenario,
): Promise<SimulatedClient[]> {
  const clients: SimulatedClient[] = [];
  for (const { at, ending } of requesters) {
    const client = net.connect(at);
    await client.createTemporary();
    await net.run(0);
    if (ending === "closes") await client.close();
    if (ending === "dies") client.goSilent();
    clients.push(client);
  }
  return clients;
}

function listReplies(
  net: SimulatedNetwork,
  clients: readonly SimulatedClient[],
): RequestResult["replies"] {
  const replies = clients.flatMap((client, index) =>
    client.bodies().map((body) => ({ body, holder: `requester ${index}` })),
  );
  for (const at of net.brokers().map(({ config }) => config.broker)) {
    for (const { body } of net.deadLetters(at))
      replies.push({ body, holder: `dead letters of ${at}` });
    for (const { body } of net.peekQueue(at, "queue://ActiveMQ.DLQ"))
      replies.push({ body, holder: `ActiveMQ.DLQ of ${at}` });
  }
  return replies;
}
