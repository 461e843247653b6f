// Times `replay --subscription` for a history that is spread over many minutes.

import { connectAdmin } from "../../admin/connect.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { sleep } from "../../test/support/virtual-aws/running-clock.ts";
import { assumptions } from "../model/assumptions.ts";
import type { Figure } from "../model/figures.ts";
import { eu, runOnModelNetwork, us } from "../model/network.ts";
import { getClientOptions } from "../standby/network.ts";
import { LazyBucket } from "./bucket.ts";
import { History } from "./history.ts";
import { getDestination, type Traffic } from "./workload.ts";

const topic = getDestination({ kind: "topic", perSecond: 0, minutes: 0 }).name;
const configuration: NetworkInput = {
  network: "model",
  defaults: { topics: [topic] },
  subscriptions: { added: { topic } },
  brokers: { us: { region: us.location.region }, eu: { region: eu.location.region } },
  links: [{ link: "us <-> eu", standby: "async" }],
  deployment: { standbyMemorySize: assumptions.memoryMbPerCore },
};

/** The journal has a page for each minute, so a quiet topic costs the most for each event. */
const sizes = [
  { perMinute: 1, minutes: 1_000 },
  { perMinute: 10, minutes: 10_000 },
];

export async function measureReplays(log: (line: string) => void): Promise<Figure[]> {
  const figures: Figure[] = [];
  for (const { perMinute, minutes } of sizes) {
    const name = `a history of ${perMinute * minutes} events`;
    log(`modelling a busy standby: ${name}`);
    const { elapsedMs, reads, sends } = await runReplay(perMinute, minutes);
    figures.push(
      { what: `${name}: the replay`, value: elapsedMs / 1_000, unit: "s" },
      { what: `${name}: reads of the journal`, value: reads, unit: "calls" },
      { what: `${name}: sends to the ingress queue`, value: sends, unit: "calls" },
    );
  }
  return figures;
}

/** The ingress queue accepts the events and discards them, so dispatch's work is left out. */
function runReplay(perMinute: number, minutes: number) {
  return runOnModelNetwork(
    async ({ cloud }) => {
      const foldedUntil = 60_000 * (Math.floor(Date.now() / 60_000) - 10);
      const startAt = foldedUntil - 60_000 * minutes;
      const perSecond = perMinute / 60;
      const traffic: Traffic = { kind: "topic", perSecond, minutes, startAt, foldedUntil };
      const bucket = new LazyBucket(new History(traffic).listObjects());
      const calls = { reads: 0, sends: 0 };
      cloud.divertCall = (call) => {
        const { service, operation, input } = call;
        if (operation === "GetObject") calls.reads += 1;
        if (service === "s3") return bucket.perform(call);
        if (operation !== "SendMessageBatch" || input.QueueUrl !== eu.queueUrl(eu.ingressQueue))
          return undefined;
        calls.sends += 1;
        return {
          Successful: input.Entries.map(({ Id }: { Id: string }) => ({ Id, MessageId: Id })),
        };
      };
      // By then the subscription is two minutes old, so the command need not wait for that.
      await sleep(60_000);
      const admin = await connectAdmin(getClientOptions(cloud, "eu"));
      const startedAt = Date.now();
      const subscription = { subscriptionName: "added" };
      const request = { destination: `topic://${topic}`, subscription, since: startAt - 1 };
      const { sent } = await admin.replay(request);
      if (sent !== perMinute * minutes) throw new Error(`The replay sent ${sent} events.`);
      return { elapsedMs: Date.now() - startedAt, ...calls };
    },
    { configuration },
  );
}
