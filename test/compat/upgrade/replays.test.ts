// A replayed message names its primary in its dead-letter id, which 0.13 must pass on.

import { expect, onTestFinished, test } from "vitest";
import { connectAdmin } from "../../../admin/index.ts";
import { minuteMs } from "../../support/durations.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { currentCheckout } from "../support/checkout.ts";
import { regions } from "../support/queues.ts";
import type { ReleasedInput } from "../support/released-input.ts";
import { useRelease } from "../support/use-release.ts";
import { deployRelease } from "./account.ts";
import { connectClient } from "./applications.ts";

const previous = useRelease("0.13");
const payments = "queue://payments";
const destinationPolicies = [
  { destination: payments, standby: { broker: "eu", mode: "async" as const } },
];
const input: ReleasedInput = {
  network: "shop",
  defaults: { queues: ["payments"] },
  brokers: { us: { region: regions.us, destinationPolicies }, eu: { region: regions.eu } },
  links: ["us <-> eu"],
};

test("a primary and a client of 0.13 deliver a replayed message that names that primary", async () => {
  const { grant, upgrade } = await deployRelease(previous, input);
  const since = Date.now();
  const received: unknown[] = [];
  for (const broker of ["eu", "us"] as const) {
    const role = await grant(previous, broker, { send: [payments], consume: [payments] });
    const client = await connectClient(previous, role, broker);
    onTestFinished(() => client.close());
    await client.consume(
      payments,
      ({ deadLetterId }) => void received.push([broker, deadLetterId]),
    );
    if (broker === "us") await sleep(minuteMs).then(() => client.send(payments, "paid"));
  }
  await upgrade("eu");
  await sleep(minuteMs);

  const operator = await grant(currentCheckout, "operator", { operate: true });
  const admin = await connectAdmin({ network: input.network, ...operator.at("eu") });
  await admin.replay({ destination: payments, since });
  await sleep(minuteMs);
  expect(received).toEqual([
    ["us", undefined],
    ["us", expect.stringMatching(/^us:[0-9a-f]{16}$/)],
  ]);
});
