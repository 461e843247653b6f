import { describe, expect, test } from "vitest";
import type { TemporaryKind } from "../../../../core/destination/temporary.ts";
import { minuteMs } from "../../../support/durations.ts";
import { bodies, findQueuedBodies, simulate } from "../../../support/simulator/network.ts";
import { echoRequests, listTemporaryResources } from "../../../support/simulator/replies.ts";
import {
  type Connector,
  chain,
  diamond,
  networkOf,
  pair,
} from "../../../support/simulator/topologies.ts";

const deadLetterQueue = "queue://ActiveMQ.DLQ";

/** Starts a network with a temporary destination at broker a. No time passes after its creation. */
async function start(input = networkOf(pair), kind: TemporaryKind = "temp-queue") {
  const net = await simulate(input);
  const owner = net.connect("a");
  const name = await owner.createTemporary(kind);
  await net.run(0);
  return { net, owner, name };
}

describe("request/reply", () => {
  test("200 requests over two hops, each with a new temporary queue, leave nothing behind", async () => {
    const { net, owner } = await start(networkOf(chain(3), { networkTTL: 2 }));
    await net.startConsumer("c", "queue://quotes", {}, echoRequests(net, "c"));
    const requests = bodies("request", 200);
    for (const body of requests)
      net.send("a", "queue://quotes", [body], { replyTo: await owner.createTemporary() });
    await net.run(0);
    expect(owner.bodies().toSorted()).toEqual(requests.toSorted());
    expect(listTemporaryResources(net)).toHaveLength(1);

    await owner.close();
    await net.run();
    expect(listTemporaryResources(net)).toEqual([]);
    expect(findQueuedBodies(net, "request")).toEqual([]);
    expect(net.problems()).toEqual([]);
  });

  test("a reply arrives at once although its broker has never heard of the reply queue", async () => {
    const net = await simulate(networkOf(pair));
    const owner = net.connect("a");
    net.cut("a", "b");
    const name = await owner.createTemporary();
    await net.run(0);
    net.heal("a", "b");
    net.send("b", name, ["reply"]);
    await net.run(0);
    expect(owner.bodies()).toEqual(["reply"]);
  });

  test.for([
    { end: "close", afterMs: 0 },
    { end: "goSilent", afterMs: 4 * minuteMs },
    { end: "goSilent", afterMs: 20 * minuteMs },
  ] as const)("a reply $afterMs ms after $end is dead-lettered", async ({ end, afterMs }) => {
    const { net, owner, name } = await start();
    net.send("a", "queue://quotes", ["request"], { replyTo: name });
    await owner[end]();
    await net.run(afterMs);
    const replier = net.connect("b");
    await replier.consume("queue://quotes", {}, echoRequests(net, "b"));
    await net.run(15 * minuteMs);
    expect(replier.bodies()).toEqual(["request"]);
    expect(net.peekQueue("a", deadLetterQueue).map((wire) => JSON.stringify(wire))).toEqual([
      expect.stringContaining("reply queue gone"),
    ]);
    expect(listTemporaryResources(net)).toEqual([]);
  });

  test("a connection that resumes after its inbox was deleted gets one with a new name", async () => {
    const { net, owner, name } = await start();
    const deleted = listTemporaryResources(net);
    owner.goSilent();
    await net.run(20 * minuteMs);
    await owner.wake();
    await net.run(0);
    net.send("b", name, ["reply"]);
    await net.run(0);
    expect(owner.bodies()).toEqual(["reply"]);
    await net.run(5 * minuteMs);
    expect(listTemporaryResources(net)).toEqual([`${deleted}-1`]);
    await owner.close();
    await net.run();
    expect(listTemporaryResources(net)).toEqual([]);
  });

  test.for([
    ["temp-topic", "PERSISTENT"],
    ["temp-queue", "NON_PERSISTENT"],
  ] as const)("an ended %s drops a %s message", async ([kind, deliveryMode]) => {
    const { net, owner, name } = await start(networkOf(pair), kind);
    await owner.close();
    await net.run(0);
    net.send("b", name, ["late"], { deliveryMode });
    await net.run();
    expect(findQueuedBodies(net, "late")).toEqual([]);
  });
});

describe("routes to a temporary destination two hops away", () => {
  test.for<[Connector, boolean]>([
    [{ networkTTL: -1 }, true],
    [{ messageTTL: 1 }, false],
    [{ consumerTTL: 1 }, false],
    [{ bridgeTempDestinations: false }, false],
    [{ excludedDestinations: ["queue://>"] }, true],
    [{ dynamicallyIncludedDestinations: ["queue://>"] }, true],
    [{ dynamicallyIncludedDestinations: ["queue://quotes"] }, false],
    [{ dynamicallyIncludedDestinations: ["queue://quotes"], bridgeTempDestinations: true }, true],
    [{ dynamicallyIncludedDestinations: ["queue://quotes", "temp-queue://>"] }, true],
    [{ dynamicallyIncludedDestinations: ["temp-queue://>", "temp-topic://>"] }, true],
    [{ staticBridge: true, staticallyIncludedDestinations: ["temp-queue://>"] }, true],
    [{ staticallyIncludedDestinations: ["temp-queue://>"], bridgeTempDestinations: false }, false],
    [{ staticBridge: true }, false],
    [{ staticBridge: true, bridgeTempDestinations: true }, true],
  ])("%j delivers: %s", async ([connector, delivers]) => {
    const { net, owner, name } = await start(networkOf(chain(3), { networkTTL: 2, ...connector }));
    net.send("c", name, ["reply"]);
    await net.run(0);
    expect([owner.received.length, net.deadLetters("c").length]).toEqual(
      delivers ? [1, 0] : [0, 1],
    );
  });

  test("a list that includes only temporary destinations forwards no queue", async () => {
    const { net, owner } = await start(
      networkOf(chain(2), { dynamicallyIncludedDestinations: ["temp-queue://>"] }),
    );
    await owner.consume("queue://quotes");
    await net.run();
    net.send("b", "queue://quotes", ["m"]);
    await net.run();
    expect(owner.bodies()).toEqual([]);
  });

  test("a message avoids a stopped link, and waits if all links are stopped", async () => {
    const { net, owner, name } = await start(networkOf(diamond, { networkTTL: 2 }));
    for (const connector of ["to-b", "to-c"]) {
      await net.command("d", connector, "stop");
      await net.run(0);
      net.send("d", name, [connector]);
      await net.run();
    }
    expect(owner.bodies()).toEqual(["to-b"]);
    await net.command("d", "to-b", "start");
    await net.run();
    expect(owner.bodies()).toEqual(["to-b", "to-c"]);
  });

  test("a message avoids another broker's standby connector", async () => {
    const connectors = { "b a": { autoStart: false } };
    const { net, owner, name } = await start(networkOf(diamond, { networkTTL: 2 }, { connectors }));
    net.send("d", name, ["reply"]);
    await net.run(0);
    expect(owner.received.map(({ message }) => message.brokerPath)).toEqual([["d", "c"]]);
  });
});
