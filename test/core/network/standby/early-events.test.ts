// Subscriptions and queues do not wait for each other, nor for waits that only late events need.

import { describe, expect, it } from "vitest";
import {
  controlPatienceMs,
  getWaits,
  maxWorkInWaitMs,
} from "../../../../core/config/standby-waits.ts";
import { awsDepthLagMs } from "../../../../core/config/timing.ts";
import { hourMs, minuteMs } from "../../../support/durations.ts";
import { bodies } from "../../../support/simulator/network.ts";
import { interceptCalls } from "../../../support/simulator/standby.ts";
import { orders } from "./journal-scene.ts";
import { network, prices, start, ticks } from "./topic-scene.ts";

type Scene = Awaited<ReturnType<typeof start>>;

/** Starts a promotion, and runs until it has sent its queues. It then waits a minute for dispatch. */
async function promoteUntilWait(net: Scene) {
  const job = net.startPromotion("us", "eu");
  while (!(await job.read())?.state?.hasSent) await net.run(1_000);
  await net.run(3_000);
  return job;
}

describe("while a promotion waits for dispatch, a subscription", () => {
  it("gets its recent events and its few old ones, and later no repeat", async () => {
    const net = await start();
    await net.visit("us");
    await net.publish(["old"]);
    await net.run(20 * minuteMs);
    await net.publish(["recent"]);
    net.lose();

    const job = await promoteUntilWait(net);

    expect(await job.read()).toMatchObject({ phase: "sending", subscriptions: [{ sent: 2 }] });
    expect((await job.wait()).subscriptions).toMatchObject([{ total: 2, sent: 2 }]);
    expect((await net.visit("eu")).toSorted()).toEqual(["old", "recent"]);
  });

  it("gets the events of the ten old pages that changed last, and the others later", async () => {
    const net = await start();
    await net.visit("us");
    const sent: string[] = [];
    net.broker("eu").retained.journals.invocation = (ports) =>
      interceptCalls(ports, async (name, call, args) => {
        if (name === "objects.write" && String(args[0]).includes("/surveys/")) return undefined;
        if (name === "queues.send") sent.push(...(JSON.stringify(args).match(/\bm-\d+/g) ?? []));
        return call();
      });
    const producer = net.connect("us");
    const events = bodies("m", 12);
    // The two newest pages change three minutes before the others.
    for (const [minute, text] of events.entries()) {
      await producer.send(prices, text, { delayMs: ((minute < 10 ? 30 : 27) - minute) * minuteMs });
      await net.run(minuteMs);
    }
    await net.run(20 * minuteMs);
    net.lose();

    const job = await promoteUntilWait(net);

    expect(sent.toSorted()).toEqual(events.slice(0, 10).toSorted());
    await job.wait();
    expect((await net.visit("eu")).toSorted()).toEqual(events.toSorted());
  });

  it("gets a long step only after the last FIFO copies, and it ends with the wait", async () => {
    const net = await start();
    await net.visit("us");
    const events = bodies("m", 30);
    const sendMs = 3_000;
    for (const text of events) {
      await net.publish([text]);
      await net.run(minuteMs);
    }
    net.lose();
    const steps: number[] = [];
    // A simulated step takes no time, so each send puts the standby's clock forward.
    let spentMs = 0;
    net.broker("eu").retained.journals.invocation = (ports, work) => {
      const clock = () => ports.clock() + spentMs;
      if (work === "task") steps.push(clock());
      return interceptCalls({ ...ports, clock }, (name, call, args) => {
        if (name === "queues.send" && /\bm-\d/.test(JSON.stringify(args))) spentMs += sendMs;
        return call();
      });
    };

    const job = await promoteUntilWait(net);
    const { appliedAt = 0, wait } = (await job.read())?.state ?? {};
    await job.wait();

    const shortMs = maxWorkInWaitMs + sendMs + 1_000;
    const { lastFifoCopiesMs, countLagMs } = getWaits({ depthLagMs: awsDepthLagMs });
    const long = steps.findIndex((at, index) => Number(steps[index + 1]) - at > shortMs);
    const waitEnd = Number(wait?.since) + countLagMs;
    expect(steps[long]).toBeGreaterThanOrEqual(appliedAt + lastFifoCopiesMs);
    expect(steps[long + 1]).toBeGreaterThanOrEqual(waitEnd);
    expect(steps[long + 1]).toBeLessThanOrEqual(waitEnd + sendMs + 1_000);
    expect((await net.visit("eu")).toSorted()).toEqual(events.toSorted());
  });

  it("gets no event of a FIFO topic, because an older one may follow", async () => {
    const net = await start();
    await net.visit("us", ticks);
    await net.publish(bodies("m", 3), ticks);
    net.lose();

    const job = await promoteUntilWait(net);

    expect((await job.read())?.subscriptions).toBeUndefined();
    await job.wait();
    expect(await net.visit("eu", ticks)).toEqual(bodies("m", 3));
  });

  it("gets no event whose handler may still be running", async () => {
    const net = await start(network({}, {}, "sync"));
    await net.visit("us");
    const producer = net.connect("us");
    net.stall("us");
    const job = net.startPromotion("us", "eu");
    await producer.send(prices, "old");
    await net.run(35_000);
    await producer.send(prices, "young");
    await net.run(minuteMs);

    expect(await job.read()).toMatchObject({ phase: "sending", subscriptions: [{ sent: 1 }] });
    await job.wait();
    expect((await net.visit("eu")).toSorted()).toEqual(["old", "young"]);
  });

  it("does not hold up new FIFO messages if its queue fails, and misses nothing", async () => {
    const net = await start();
    await net.visit("us");
    await net.publish(["event"]);
    net.lose();
    const { journals } = net.broker("eu").retained;
    journals.invocation = (ports) =>
      interceptCalls(ports, (name, call, args) =>
        name === "queues.send" && JSON.stringify(args).includes('"body":"event"')
          ? Promise.reject(new Error("down"))
          : call(),
      );

    const job = await promoteUntilWait(net);
    await net.run(minuteMs);

    expect((await job.read())?.state?.hasRouted).toBe(true);
    journals.invocation = (ports) => ports;
    await job.wait();
    expect(await net.visit("eu")).toEqual(["event"]);
  });

  it("loses nothing if the primary then returns, and repeats only what is consumed there", async () => {
    const net = await start();
    await net.visit("us");
    const events = bodies("m", 30).toSorted();
    await net.publish(events);
    net.lose();
    const job = await promoteUntilWait(net);

    net.heal("us");
    net.resume("us");
    const atPrimary = await net.visit("us");
    await job.wait();
    await net.run(3 * minuteMs);

    expect([atPrimary.toSorted(), (await net.visit("eu")).toSorted()]).toEqual([events, events]);
  });
});

describe("while control is slow to create a subscription", () => {
  const alerts = "queue://alerts";

  /** The promotion's requests for the subscription take effect only once the result is called. */
  async function promoteWithSlowControl() {
    const standby = { broker: "eu", mode: "sync", onFailure: "fail" } as const;
    const shared = {
      virtualDestinations: [{ compositeQueue: "alerts", forwardTo: [{ destination: prices }] }],
    };
    const destinationPolicies = [prices, orders, alerts].map((destination) => ({
      destination,
      standby,
    }));
    const net = await start(network({ ...shared, destinationPolicies }, shared));
    await net.visit("us");
    const consumer = net.connect("eu");
    const producer = net.connect("us");
    await producer.send(prices, "overdue", { delayMs: 30_000 });
    await producer.send(prices, "later", { delayMs: hourMs });
    await net.run(3_000);
    net.stall("us");
    await producer.send(orders, "order");
    await producer.send(alerts, "forwarded");
    net.lose();
    await consumer.consume(orders);
    const { journals } = net.broker("eu").retained;
    journals.invocation = (ports) =>
      interceptCalls(ports, async (name, call, args) =>
        name === "events.send" && JSON.stringify(args).includes("create-durable")
          ? undefined
          : call(),
      );
    const job = net.startPromotion("us", "eu");
    while ((await job.read())?.phase !== "sending") await net.run(1_000);
    await net.run(controlPatienceMs / 2);
    const repair = () => {
      journals.invocation = (ports) => ports;
      return job.wait();
    };
    return { net, consumer, repair };
  }

  it("a queue gets its messages, and those that reach a topic wait for the subscription", async () => {
    const { net, consumer, repair } = await promoteWithSlowControl();
    expect(consumer.bodies()).toEqual(["order"]);

    await net.publish(["meanwhile"], prices, "eu");
    await repair();

    expect((await net.visit("eu")).toSorted()).toEqual(["forwarded", "meanwhile", "overdue"]);
    expect(consumer.bodies()).toEqual(["order"]);
  });

  it("the queues get their messages in one step, so no fold holds up the last of them", async () => {
    const standby = { broker: "eu", mode: "sync", onFailure: "fail" } as const;
    const queues = bodies("jobs", 20);
    const destinationPolicies = [prices, "queue://>"].map((destination) => ({
      destination,
      standby,
    }));
    const net = await start(network({ queues, destinationPolicies }, { queues }));
    await net.visit("us");
    const producer = net.connect("us");
    net.stall("us");
    for (const queue of queues) await producer.send(`queue://${queue}`, "order");
    net.lose();
    const sentByStep: number[] = [];
    let spentMs = 0;
    net.broker("eu").retained.journals.invocation = (ports) => {
      const step = sentByStep.push(0) - 1;
      const clock = () => ports.clock() + spentMs;
      return interceptCalls({ ...ports, clock }, async (name, call, args) => {
        const text = JSON.stringify(args) ?? "";
        if (name === "events.send" && text.includes("create-durable")) return undefined;
        if (name !== "queues.send" || !text.includes('"body":"order"')) return call();
        sentByStep[step] = Number(sentByStep[step]) + 1;
        spentMs += 1_000;
        return call();
      });
    };

    net.startPromotion("us", "eu");
    await net.run(2 * minuteMs);

    expect(sentByStep.filter((sent) => sent > 0)).toEqual([queues.length]);
  });
});
