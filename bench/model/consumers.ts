import type { Client } from "../../client/index.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { sleep } from "../../test/support/virtual-aws/running-clock.ts";
import { type Limit, limits } from "../limits.ts";
import { withConnection } from "../standby/network.ts";
import type { ModelCloud } from "./aws/cloud.ts";
import type { Figure } from "./figures.ts";
import { eu, runOnModelNetwork, us } from "./network.ts";

export const configuration = {
  network: "model",
  brokers: {
    us: { region: us.location.region, queues: ["jobs"], topics: ["prices"] },
    eu: { region: eu.location.region, queues: ["jobs"], topics: ["prices"] },
  },
  links: ["us <-> eu"],
} satisfies NetworkInput;

type Open = (connection: Client, index: number) => Promise<unknown>;
type Order = "at once" | "in turn";

interface Kind {
  readonly open: Open;
  readonly seconds: Limit;
}

const ignore = (): void => {};
const kinds: Record<string, Kind> = {
  "queue selectors": {
    open: (connection, index) =>
      connection.consume("jobs", ignore, { selector: `shop = ${index}` }),
    seconds: limits.consumersReadySeconds,
  },
  "topic selectors": {
    open: (connection, index) =>
      connection.subscribe("prices", ignore, { selector: `shop = ${index}` }),
    seconds: limits.subscribersReadySeconds,
  },
  "consumers of one wildcard": {
    open: (connection, index) =>
      connection.consume("queue://*", ignore, { selector: `shop = ${index}` }),
    seconds: limits.consumersReadySeconds,
  },
  "different wildcards": {
    open: (connection, index) => connection.subscribe(`shops.${index}.>`, ignore),
    seconds: limits.consumersReadySeconds,
  },
};

interface Start {
  readonly seconds: number;
  /** The calls of both brokers' functions. */
  readonly calls: number;
  /** Those of the client too. They grow with the rows that are read, and with their size. */
  readonly readUnits: number;
}

/** Opens many consumers on one connection, and compares the work with that for a quarter of them. */
export async function modelConsumers(count: number): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const [kind, { open, seconds }] of Object.entries(kinds)) {
    for (const order of ["at once", "in turn"] as const) {
      const few = await startConsumers(open, order, count / 4);
      const many = await startConsumers(open, order, count);
      const subject = `${count} ${kind}, opened ${order}`;
      const compare = (key: keyof Start, label: string, atMost: Limit): Figure => ({
        what: `${subject}: ${many[key]} ${label}, against a quarter of them`,
        value: many[key] / few[key],
        unit: "times",
        atMost,
      });
      const reads =
        order === "in turn" ? limits.consumerReadsInTurnRatio : limits.consumerWorkRatio;
      figures.push(
        {
          what: `${subject}: until all are ready`,
          value: many.seconds,
          unit: "s",
          atMost: seconds,
        },
        compare("calls", "calls of the brokers", limits.consumerWorkRatio),
        compare("readUnits", "read units", reads),
      );
    }
  }
  return figures;
}

function startConsumers(open: Open, order: Order, count: number): Promise<Start> {
  const start = async (cloud: ModelCloud, connection: Client): Promise<Start> => {
    let calls = 0;
    cloud.onCall = () => {
      if (cloud.inFunction.getStore()) calls += 1;
    };
    cloud.meter.take();
    const startedAt = Date.now();
    const indexes = Array.from({ length: count }, (_, index) => index);
    if (order === "at once") await Promise.all(indexes.map((index) => open(connection, index)));
    else for (const index of indexes) await open(connection, index);
    await connection.ready({ timeout: 600_000 });
    const seconds = (Date.now() - startedAt) / 1_000;
    // Work that the start has left behind counts too.
    await sleep(5_000);
    return { seconds, calls, readUnits: Math.round(cloud.meter.take().get("readUnits") ?? 0) };
  };
  return runOnModelNetwork(
    ({ cloud }) => withConnection(cloud, "us", (connection) => start(cloud, connection)),
    { configuration },
  );
}
