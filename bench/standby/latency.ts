import { decodeRecord } from "../../core/standby/record-format.ts";
import { sleep } from "../../test/support/virtual-aws/running-clock.ts";
import { limits } from "../limits.ts";
import { assumptions } from "../model/assumptions.ts";
import type { Call } from "../model/aws/call.ts";
import type { Figure } from "../model/figures.ts";
import { eu, type ModelNetwork, runOnModelNetwork, us } from "../model/network.ts";
import { getP99 } from "../model/traffic.ts";
import { type Mode, networks } from "./network.ts";
import { runTraffic } from "./traffic.ts";

const perSecond = 100;
const settleMs = 5_000;

/** Models how long copies take, and what they add to a send. */
export function modelLatency(seconds: number): Promise<Figure[]> {
  const scenario = async (network: ModelNetwork): Promise<Figure[]> => {
    const records = network.cloud.watch(eu.journalQueue(us.location.id, "broker"));
    const asyncMs = await measureSendMs(network, "async", seconds);
    const lagsMs = records.flatMap(({ body, at }) =>
      (decodeRecord(body, "broker") ?? []).flatMap((entry) =>
        entry.kind === "copy" ? [at - entry.message.timestamp] : [],
      ),
    );
    if (lagsMs.length !== perSecond * seconds)
      throw new Error(
        `The standby got ${lagsMs.length} copies of ${perSecond * seconds} messages.`,
      );
    const syncMs = await measureSendMs(network, "sync", seconds);
    return [
      {
        what: "p99 lag from a send to its async copy",
        value: getP99(lagsMs),
        unit: "ms",
        atMost: limits.copyLagMs,
      },
      { what: "p99 of an async send", value: asyncMs, unit: "ms" },
      { what: "p99 of a sync send", value: syncMs, unit: "ms" },
      {
        what: "what sync adds to a send",
        value: (syncMs - asyncMs) / (assumptions.callMs.sqs + assumptions.interRegionMs),
        unit: "round trips",
        atMost: 1,
      },
    ];
  };
  return runOnModelNetwork(scenario, { configuration: networks.protected });
}

const watchIntervalMs = 30_000;

/** Counts calls to a standby's resources, and any read of the broker beyond two a minute. */
export function countUnprotectedCalls(seconds: number): Promise<Figure[]> {
  const scenario = async (network: ModelNetwork): Promise<Figure[]> => {
    const { cloud } = network;
    // The producer reads the broker to connect. It and the consumer then follow deployments.
    const allowedReads = 1 + 2 * Math.ceil((seconds * 1_000) / watchIntervalMs);
    let reads = 0;
    let calls = 0;
    const count = ({ service, input }: Call): void => {
      const { QueueUrl = "", Key } = input as { QueueUrl?: string; Key?: object };
      const readsBroker =
        !cloud.inFunction.getStore() && JSON.stringify(Key ?? {}).includes("broker#");
      if (readsBroker) reads += 1;
      else if (service === "s3" || /journal|pending|standby/.test(QueueUrl)) calls += 1;
    };
    const traffic = { queue: "sync.jobs", perSecond: 1, seconds, batchSize: 1 };
    await runTraffic(network, traffic, (send) => {
      cloud.onCall = count;
      return sendAndSettle(send);
    });
    const what = "standby calls in a network without a standby";
    const value = calls + Math.max(0, reads - allowedReads);
    return [{ what, value, unit: "calls", atLeast: 0, atMost: 0 }];
  };
  return runOnModelNetwork(scenario, { configuration: networks.unprotected });
}

async function measureSendMs(network: ModelNetwork, mode: Mode, seconds: number): Promise<number> {
  const traffic = { queue: `${mode}.jobs`, perSecond, seconds, batchSize: 1 };
  return getP99(await runTraffic(network, traffic, sendAndSettle));
}

async function sendAndSettle<T>(send: () => Promise<T>): Promise<T> {
  const result = await send();
  await sleep(settleMs);
  return result;
}
