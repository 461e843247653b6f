// Many scheduled messages must not hold up the standby's new FIFO messages, nor change their order.

import { describe, expect, it } from "vitest";
import { isRecoveringHome } from "../../../../core/broker/standby/promotion/home-move.ts";
import { leaseRows, readBrokerRecord } from "../../../../core/broker/state/rows.ts";
import { maxPauseMs } from "../../../../core/config/standby-waits.ts";
import { hourMs, minuteMs } from "../../../support/durations.ts";
import { keepInCiIf } from "../../../support/release-only.ts";
import { bodies } from "../../../support/simulator/network.ts";
import { interceptCalls } from "../../../support/simulator/standby.ts";
import { networkOf } from "../../../support/simulator/topologies.ts";
import { ledger, orders } from "./journal-scene.ts";
import { start, ticks } from "./topic-scene.ts";

/** `us` has so many scheduled messages that a job pauses. `promoteSlowly` then holds those back. */
async function startWithScheduled({ hasHome = true, hasTopic = false, scheduled = 30 } = {}) {
  const standby = { broker: "eu", mode: "sync", onFailure: "continue" } as const;
  const homes = hasHome ? [{ destination: ledger, home: "us" }] : [];
  const declared = { queues: ["orders", "ledger.fifo"], topics: ["ticks.fifo"] };
  const policies = [
    homes[0] ?? { destination: ledger },
    { destination: orders },
    { destination: ticks },
  ];
  const brokers = {
    us: { ...declared, destinationPolicies: policies.map((policy) => ({ ...policy, standby })) },
    eu: { ...declared, destinationPolicies: homes },
  };
  const net = await start(networkOf("us <-> eu", {}, { brokers }));
  if (hasTopic) await net.visit("us", ticks);
  const producer = net.connect("us");
  for (const text of bodies("later", scheduled))
    await producer.send(orders, text, { delayMs: hourMs });
  await net.run(3_000);
  const { retained, stateStore } = net.broker("eu");
  /** Stands for a share of the scheduled messages that is still being sent. */
  async function setShare(until: number): Promise<void> {
    const rows = leaseRows(stateStore);
    await rows.write("share|us|0", { until }, await rows.read("share|us|0"));
  }
  return {
    ...net,
    recovered: () => net.peekQueue("eu", ledger).map(({ body }) => body),
    /** Sends to one group, every five seconds. */
    async sendSteadily(broker: string, texts: readonly string[], destination = ledger) {
      for (const text of texts) {
        net.sendInOrder(broker, destination, [text]);
        await net.run(5_000);
      }
    },
    /** @param busyLane Matches an inbound queue that never seems empty. */
    promoteSlowly(busyLane?: RegExp) {
      retained.journals.invocation = (ports) =>
        interceptCalls({ ...ports, memoryMb: 10 }, async (name, call, args) => {
          if (name === "queues.count" && busyLane?.test(String(args[0]))) return 2;
          if (name === "stateStore.write" && JSON.stringify(args).includes('"stage":"dispatch"'))
            await setShare(Number.MAX_SAFE_INTEGER);
          return call();
        });
      const job = net.startPromotion("us", "eu");
      async function finish(): Promise<void> {
        expect(await job.read()).toMatchObject({ phase: "sending", state: { pause: {} } });
        expect((await job.read())?.state?.hasSent).toBeUndefined();
        retained.journals.invocation = (ports) => ports;
        await setShare(0);
        await job.wait();
        await net.run(3 * minuteMs);
      }
      return { ...job, finish };
    },
  };
}

describe("while a promotion sends many scheduled messages", () => {
  it.for([
    ["with a home", true],
    ["without a home", false],
  ] as const)(
    "the standby's new messages of a FIFO queue %s follow the old",
    async ([, hasHome]) => {
      const net = await startWithScheduled({ hasHome });
      const sent = bodies("m", 45);
      await net.sendSteadily("us", sent.slice(0, 5));
      net.lose();
      const job = net.promoteSlowly();

      await net.sendSteadily("eu", sent.slice(5));

      expect(net.recovered()).toEqual(sent);
      await job.finish();
      expect(net.recovered()).toEqual(sent);
    },
  );

  it("they also follow the copies that arrive at the decision", async () => {
    const net = await startWithScheduled();
    const sent = bodies("m", 13);
    const producer = net.connect("us");
    net.stall("us");
    const job = net.promoteSlowly();
    for (const text of sent) {
      await producer.send(ledger, text, { groupId: "m", deduplicationId: text });
      await net.run(5_000);
    }

    await net.sendSteadily("eu", ["new"]);
    await net.run(2 * minuteMs);

    expect(net.recovered()).toEqual([...sent, "new"]);
    await job.finish();
  });

  it.for([
    ["standard", /-in-.*(?<!fifo)$/, ["m-0", "m-1"]],
    ["FIFO", /-in-.*fifo$/, ["m-0"]],
  ] as const)(
    "they wait only for their own lane, if the %s one is busy",
    async ([, lane, expected]) => {
      const net = await startWithScheduled();
      await net.sendSteadily("us", ["m-0"]);
      net.lose();
      const job = net.promoteSlowly(lane);
      await net.run(90_000);

      await net.sendSteadily("eu", ["m-1"]);
      await net.run(maxPauseMs);

      expect(net.recovered()).toEqual(expected);
      await job.finish();
      expect(net.recovered()).toEqual(["m-0", "m-1"]);
    },
  );

  it("a home that returns keeps its new messages until the job has sent its earlier ones", async () => {
    const net = await startWithScheduled();
    const sent = bodies("m", 60);
    net.cut("us", "eu");
    const job = net.promoteSlowly();
    await net.sendSteadily("us", sent.slice(0, 40));

    net.heal("us", "eu");
    await net.sendSteadily("us", sent.slice(40));
    await net.run(3 * minuteMs);

    const record = await readBrokerRecord(net.broker("eu").stateStore);
    const [promotion] = record?.promotions ?? [];
    expect(promotion).toMatchObject({ isFifoReleased: true, progress: { stage: "done" } });
    expect(record && promotion && isRecoveringHome(record, promotion)).toBe(true);
    const primary = await readBrokerRecord(net.broker("us").stateStore);
    expect(primary?.promotions?.[0]).toMatchObject({ to: "eu" });
    expect(primary?.promotions?.[0]).not.toHaveProperty("isReplayed");
    expect(net.recovered()).not.toContain(sent.at(-1));
    await job.finish();
    expect(net.recovered()).toEqual(sent);
  });

  it("a FIFO topic keeps its order", async () => {
    const net = await startWithScheduled({ hasTopic: true });
    const sent = bodies("m", 45);
    await net.sendSteadily("us", sent.slice(0, 5), ticks);
    net.lose();
    const job = net.promoteSlowly();

    await net.sendSteadily("eu", sent.slice(5), ticks);
    await job.finish();

    expect(await net.visit("eu", ticks)).toEqual(sent);
  });
});

describe("a producer that moves to the standby during a partition", () => {
  const sent = bodies("m", 56);

  /** The producer sends every five seconds, so `movesAt` and `healsAt` count its messages. */
  async function receive(scheduled: number, movesAt: number, healsAt: number) {
    const net = await startWithScheduled({ scheduled });
    net.cut("us", "eu");
    const job = scheduled ? net.promoteSlowly() : undefined;
    if (!job) net.startPromotion("us", "eu");
    for (const [index, text] of sent.entries()) {
      if (index === healsAt) net.heal("us", "eu");
      await net.sendSteadily(index < movesAt ? "us" : "eu", [text]);
    }
    await (job ? job.finish() : net.run(3 * minuteMs));
    const consumer = net.connect("eu");
    await consumer.consume(ledger);
    await net.run(minuteMs);
    return consumer;
  }

  it("keeps its order if the partition ends before the release", async () => {
    expect((await receive(30, 18, 20)).bodies()).toEqual(sent);
  });

  it.for([
    ["before", 4],
    ["after", 18],
  ] as const)(
    "%s the decision gets the order of a promotion without a pause, if the partition lasts",
    async ([when, movesAt], { skip }) => {
      keepInCiIf(when === "after", skip);
      const paused = await receive(30, movesAt, 46);

      expect(paused.bodies()).toEqual((await receive(0, movesAt, 46)).bodies());
      const [stranded, moved] = [sent.slice(0, movesAt), sent.slice(movesAt)];
      for (const part of [stranded, moved])
        expect(paused.bodies().filter((text) => part.includes(text))).toEqual(part);
      const overtaken = stranded.map((text) => paused.received[paused.bodies().indexOf(text)]);
      expect(overtaken).toMatchObject(stranded.map(() => ({ message: { recovery: "late" } })));
    },
  );
});
