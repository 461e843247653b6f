// 0.13 reads a stored configuration that has `retryRejected`, and ignores the key.

import { expect, onTestFinished, test } from "vitest";
import { connectStomp } from "../../support/stomp-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { currentCheckout, importFrom } from "../support/checkout.ts";
import { regions } from "../support/queues.ts";
import { useRelease } from "../support/use-release.ts";
import { deployRelease } from "./account.ts";
import { connectClient } from "./applications.ts";

const previous = useRelease("0.13");

test("0.13's programs work under retryRejected, and a rollback removes it", async () => {
  const redeliveryPolicy = { maximumRedeliveries: 1, useExponentialBackOff: false };
  const destinationPolicies = [{ destination: "queue://jobs", redeliveryPolicy }];
  const { upgrade, grant, readRecord } = await deployRelease(previous, {
    network: "shop",
    defaults: { queues: ["jobs", "ActiveMQ.DLQ"] },
    brokers: { us: { region: regions.us, destinationPolicies }, eu: { region: regions.eu } },
    links: ["us <-> eu"],
  });
  const queues = ["queue://jobs", "queue://ActiveMQ.DLQ"];
  const role = await grant(previous, "app", { send: queues, consume: queues });
  const operator = await grant(previous, "operator", { operate: true });
  const hasKey = () => JSON.stringify(readRecord("us").config).includes("retryRejected");

  /** A client of 0.13 sends a message at the peer, and a gateway's client rejects it. */
  async function countDeliveries(checkout: string): Promise<number> {
    const { createGateway } = await importFrom(checkout, "gateway/index.ts");
    const ports = { port: 0, stompPort: 0, atomicCommits: false };
    const gateway = await createGateway({ ...role.options, ...role.at("us"), ...ports });
    onTestFinished(gateway.close);
    const [us, eu] = [
      await connectClient(previous, role, "us"),
      await connectClient(previous, role, "eu"),
    ];
    const deadLetters: string[] = [];
    await us.consume("ActiveMQ.DLQ", ({ text }) => void deadLetters.push(text));
    const stomp = await connectStomp(Number(gateway.stompPort));
    const { received } = await stomp.subscribe("/queue/jobs", { ack: "client-individual" });
    stomp.events.on("frame", ({ command, headers }) => {
      if (command === "MESSAGE") stomp.write("NACK", { id: headers.ack });
    });
    await eu.send("jobs", "poison");
    await sleep(20_000);
    await stomp.disconnect();
    await Promise.all([gateway.close(), us.close(), eu.close()]);
    expect(deadLetters).toEqual(["poison"]);
    return received.length;
  }

  // Only the upgrade reads the file again.
  Object.assign(redeliveryPolicy, { retryRejected: true });
  async function afterGuard(): Promise<void> {
    expect(hasKey()).toBe(true);
    expect([await countDeliveries(previous), await countDeliveries(currentCheckout)]).toEqual([
      1, 2,
    ]);
    const { connectAdmin } = await importFrom(previous, "admin/index.ts");
    const admin = await connectAdmin({ network: "shop", ...operator.at() });
    const pause = { broker: "us", destination: "queue://jobs" };
    expect((await admin.pauseQueue(pause)).items).toMatchObject([pause]);
    await admin.resumeQueue(pause);
    throw new Error("planned failure");
  }
  await expect(upgrade("us", { afterGuard })).rejects.toThrow(/^planned failure/);

  expect([hasKey(), await countDeliveries(previous)]).toEqual([false, 1]);
});
