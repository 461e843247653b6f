// An end leaves hidden messages behind only if the brokers and the queue's clients pass them on.

import { expect, test } from "vitest";
import { connectAdmin } from "../../../admin/index.ts";
import { hourMs, minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { currentCheckout } from "../support/checkout.ts";
import { brokers, regions } from "../support/queues.ts";
import type { ReleasedInput } from "../support/released-input.ts";
import { useRelease } from "../support/use-release.ts";
import { deployRelease, skip as skipTime } from "./account.ts";
import { connectClient } from "./applications.ts";

const previous = useRelease();
const pair = { from: "us", to: "eu" };
const input = {
  network: "shop",
  defaults: { queues: ["orders"] },
  brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
  links: [{ link: "us <-> eu", standby: "sync" }],
} as ReleasedInput;

test.for([
  {
    isSettled: false,
    client: "current",
    waitsFor: /scheduled messages or retries, which can take/,
  },
  { isSettled: true, client: "previous", waitsFor: /1 of queue:\/\/orders/ },
  { isSettled: true, client: "current", waitsFor: undefined },
])(
  "with a client of the $client release and isSettled $isSettled, an end waits for $waitsFor",
  async ({ isSettled, client, waitsFor }, { skip }) => {
    keepInCiIf(client === "previous", skip);
    const { aws, upgrade, grant } = await deployRelease(previous, input);
    for (const broker of brokers) await upgrade(broker);
    await skipTime(isSettled ? 5 * hourMs : 0);
    const checkout = client === "previous" ? previous : currentCheckout;
    const role = await grant(checkout, "app", { send: ["orders"], consume: ["orders"] });
    const runs: string[] = [];
    const connect = async (broker: "us" | "eu") => {
      const connection = await connectClient(checkout, role, broker);
      await connection.consume("orders", ({ text }) =>
        runs.push(text) === 1 ? { later: 10 * minuteMs } : undefined,
      );
      return connection;
    };
    const us = await connect("us");
    await us.send("orders", "postponed");
    await us.send("orders", "delayed", { delayMs: 12 * minuteMs });
    await sleep(10_000);
    await connect("eu");
    const operator = await grant(currentCheckout, "operator", { operate: true });
    const admin = await connectAdmin({ network: "shop", brokers: brokers.map(operator.at) });
    const startedAt = Date.now();
    aws.fail(regions.us, "error");
    await admin.promote(pair);
    aws.restore(regions.us);
    const waits: unknown[] = [];

    await admin.endPromotion({
      ...pair,
      timeoutMs: 15 * minuteMs,
      onProgress: ({ waitingFor }) => waits.push(waitingFor),
    });

    if (waitsFor) expect(waits).toContainEqual(expect.stringMatching(waitsFor));
    expect(Date.now() - startedAt > 9 * minuteMs).toBe(waitsFor !== undefined);
    await sleep(Math.max(0, startedAt + 14 * minuteMs - Date.now()));
    expect(runs).toEqual(["postponed", "postponed", "delayed"]);
  },
);
