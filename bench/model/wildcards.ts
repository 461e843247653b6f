import { toBatches } from "../../core/batches.ts";
import { createGateway } from "../../gateway/index.ts";
import { connectOpenWire } from "../../test/support/openwire-client.ts";
import { sleep } from "../../test/support/virtual-aws/running-clock.ts";
import { limits } from "../limits.ts";
import { getClientOptions, withConnection } from "../standby/network.ts";
import type { ModelCloud } from "./aws/cloud.ts";
import { configuration } from "./consumers.ts";
import type { Figure } from "./figures.ts";
import { runOnModelNetwork } from "./network.ts";

const subscribersInTurn = 20;
/** Control creates this many topics at a time, well within a publisher's timeout. */
const topicsPerRound = 50;

const toWildcard = (index: number, kind = "topic"): string => `${kind}://shops.${index}.>`;
const listIndexes = (count: number): number[] => Array.from({ length: count }, (_, index) => index);

/** Times subscribers with a wildcard each, through the gateway and with a topic for each. */
export async function modelWildcards(
  count: number,
  log: (line: string) => void,
): Promise<Figure[]> {
  const run = (scenario: (cloud: ModelCloud) => Promise<number>): Promise<number> =>
    runOnModelNetwork(({ cloud }) => scenario(cloud), { configuration });
  log(`modelling ${count} subscribers with a wildcard each`);
  return [
    {
      what: `${count} wildcards through the gateway, opened at once: until all are open`,
      value: await run((cloud) => openThroughGateway(cloud, count, 1)),
      unit: "s",
      atMost: limits.consumersReadySeconds,
    },
    {
      what: "each topic wildcard through the gateway, opened in turn",
      value:
        (await run((cloud) => openThroughGateway(cloud, 1, subscribersInTurn))) / subscribersInTurn,
      unit: "s",
    },
    {
      what: `${count} queue wildcards through the gateway, opened in turn: until all are open`,
      value: await run((cloud) => openThroughGateway(cloud, 1, count, "queue")),
      unit: "s",
      atMost: limits.subscribersReadySeconds,
    },
    {
      what: `${count} wildcards that each match a topic of their own: until all are ready`,
      value: await run((cloud) => subscribeToTopics(cloud, count)),
      unit: "s",
      atMost: limits.matchedWildcardsReadySeconds,
    },
  ];
}

/** Returns the seconds until an OpenWire client has opened all its rounds of consumers. */
function openThroughGateway(
  cloud: ModelCloud,
  perRound: number,
  rounds: number,
  kind?: string,
): Promise<number> {
  return cloud.callerRegion.run(configuration.brokers.us.region, async () => {
    await using cleanUp = new AsyncDisposableStack();
    const ports = { port: 0, openwirePort: 0 };
    const gateway = await createGateway({
      ...getClientOptions(cloud, "us"),
      ...ports,
      drainTimeoutMs: 0,
      onProblem(problem) {
        // The gateway warns of a standard queue's order.
        if (!("code" in problem && problem.code === "BEHAVIOUR_DIFFERS"))
          cloud.problems.push(problem);
      },
    });
    cleanUp.defer(() => gateway.close());
    const client = await connectOpenWire(Number(gateway.openwirePort));
    cleanUp.defer(() => client.crash());
    const startedAt = Date.now();
    for (const round of listIndexes(rounds))
      await Promise.all(
        listIndexes(perRound).map((index) =>
          client.consume(toWildcard(round * perRound + index, kind)),
        ),
      );
    return (Date.now() - startedAt) / 1_000;
  });
}

/** Returns the seconds until a connection's subscribers are ready. Their topics exist already. */
function subscribeToTopics(cloud: ModelCloud, count: number): Promise<number> {
  return withConnection(cloud, "us", async (connection) => {
    for (const round of toBatches(listIndexes(count), { maxItems: topicsPerRound }))
      await Promise.all(round.map((index) => connection.publish(`shops.${index}.prices`, "first")));
    await sleep(60_000);
    const startedAt = Date.now();
    await Promise.all(
      listIndexes(count).map((index) => connection.subscribe(toWildcard(index), () => {})),
    );
    await connection.ready({ timeout: 600_000 });
    return (Date.now() - startedAt) / 1_000;
  });
}
