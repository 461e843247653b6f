import { describe, expect, onTestFinished, test } from "vitest";
import { numbered } from "../../client/fake-broker.ts";
import { connectJms } from "../../gateway/jms/jms-client.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { connectStomp } from "../../support/stomp-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { awsError, startOnVirtualClock } from "./held-setup.ts";

type Setup = Awaited<ReturnType<typeof startOnVirtualClock>>;
type Send = (body: string) => Promise<unknown>;

const throttled = awsError("RequestThrottled");

/** The AMQP and STOMP clients send heartbeats, so the gateway's idle timeout applies to them. */
const producers: Record<string, (setup: Setup, queue: string) => Promise<Send>> = {
  async OpenWire({ connect }, queue) {
    const client = await connect();
    return (body) => client.send(queue, body);
  },
  async AMQP({ amqpPort }, queue) {
    const producer = await (await connectJms(amqpPort)).createProducer(queue);
    return (body) => producer.send(body);
  },
  async STOMP({ stompPort }, queue) {
    const client = await connectStomp(stompPort, { "heart-beat": "10000,0" });
    const timer = setInterval(() => client.socket.write("\n"), 10_000);
    onTestFinished(() => clearInterval(timer));
    return (body) => client.send(`/queue/${queue}`, body);
  },
};

describe.for(Object.entries(producers))("%s sends", ([protocol, open]) => {
  test.for([
    ["throttles them", throttled],
    ["fails", undefined],
    ["does not answer", "hangs"],
  ] as const)("wait while SQS %s, and keep their order", async ([, error], { skip }) => {
    keepInCiIf(protocol === "OpenWire" || error === "hangs", skip);
    const setup = await startOnVirtualClock();
    const send = await open(setup, "out.fifo");
    setup.fail(/^Send/, 100_000, error);
    await Promise.all(numbered(5).map(send));
    expect(await setup.drain("out.fifo")).toEqual(numbered(5));
    expect(setup.listProblems("SENDS_WAITING")[0]).toContain("queue://out.fifo");
  });

  test("all arrive after waiting at the memory limit for longer than the idle timeout", async () => {
    const setup = await startOnVirtualClock({ limits: { maxBufferedBytes: 50_000 } });
    const send = await open(setup, "out");
    setup.fail(/^Send/, 150_000, throttled);
    await Promise.all(numbered(100).map(send));
    expect((await setup.drain("out")).sort()).toEqual(numbered(100).sort());
  });

  test("fail at once if AWS denies them", async () => {
    const setup = await startOnVirtualClock();
    const send = await open(setup, "out");
    setup.fail(/^Send/, 5_000, awsError("AccessDenied"));
    await expect(send("a")).rejects.toBeDefined();
    await sleep(5_000);
    await send("b");
    expect(await setup.drain("out")).toEqual(["b"]);
  });
});

test.for(["out", "out.fifo"])("a send to %s whose answers are lost arrives once", async (queue) => {
  const { aws, fill, drain } = await startOnVirtualClock();
  let lostCount = 0;
  aws.interfere((call) => {
    if (call.caller !== "gateway" || call.operation !== "SendMessage" || lostCount === 5) return;
    lostCount += 1;
    void aws.perform({ ...call, caller: undefined });
    return new Error("socket hang up");
  });
  await fill(queue, ["a"]);
  expect([await drain(queue), lostCount]).toEqual([["a"], 5]);
});

test("--failover keeps its connections through throttling that fails one health check", async () => {
  const setup = await startOnVirtualClock({ failover: true });
  const client = await setup.connect();
  await sleep(25_000);
  setup.fail(/^Send/, 10_000, throttled);
  await client.send("out", "a");
  expect(setup.listProblems("BROKER_UNAVAILABLE")).toHaveLength(1);
  expect(setup.listProblems("CONNECTIONS_SUSPENDED")).toEqual([]);
});

describe("if a connection ends while its sends wait", () => {
  type Ending = "its client leaves" | "--failover closes it" | "the gateway stops";

  /** The outage lasts for `remainingMs` after the end. */
  async function endConnection(ending: Ending, remainingMs: number) {
    const failover = ending === "--failover closes it";
    const setup = await startOnVirtualClock({ failover });
    const client = await setup.connect();
    setup.fail(/^Send/, 600_000, throttled);
    for (const body of numbered(3)) client.write(client.createMessage("out.fifo", body));
    const awaited = client.send("out", "awaited").then(
      () => "confirmed",
      () => "unconfirmed",
    );
    // The throttling also fails the health check, which ends the connection with `failover`.
    if (!failover) await sleep(60_000);
    if (ending === "its client leaves") client.crash();
    const stopping = ending === "the gateway stops" ? setup.gateway.close() : undefined;
    await client.closed;
    await sleep(remainingMs);
    if (remainingMs > 35_000) await stopping;
    const queued: string[] = [];
    setup.aws.interfere(({ caller, operation, input }) => {
      if (caller === "gateway" && operation.startsWith("Send"))
        queued.push(...(JSON.stringify(input).match(/(?<="MessageBody":")(m\d|awaited)/g) ?? []));
    });
    await sleep(10_000);
    await stopping;
    expect(await awaited).toBe("unconfirmed");
    return { queued, dropped: setup.listProblems("SENDS_DROPPED").join() };
  }

  test.for([
    ["its client leaves", 120_000],
    ["--failover closes it", 120_000],
    ["the gateway stops", 20_000],
  ] as const)("because %s, only the asynchronous ones arrive", async ([ending, remainingMs]) => {
    expect((await endConnection(ending, remainingMs)).queued).toEqual(numbered(3));
  });

  test("a stopping gateway drops and logs them after 30 seconds", async () => {
    expect(await endConnection("the gateway stops", 40_000)).toEqual({
      queued: [],
      dropped: expect.stringContaining("dropped 3 sends"),
    });
  });

  test("the gateway can still stop during the outage", async () => {
    const setup = await startOnVirtualClock();
    const client = await setup.connect();
    setup.fail(/^Send/, 600_000, throttled);
    client.write(client.createMessage("out", "a"));
    await sleep(1_000);
    client.crash();
    await sleep(60_000);
    await setup.gateway.close();
    expect(setup.listProblems("SENDS_DROPPED").join()).toContain("dropped 1 send");
  });

  test("clients that have left cannot keep the send memory full", async () => {
    const setup = await startOnVirtualClock({ limits: { maxBufferedBytes: 50_000 } });
    setup.fail(/^Send/, 100_000, throttled);
    for (let count = 0; count < 5; count++) {
      const client = await setup.connect();
      client.write(client.createMessage("out", "x".repeat(20_000)));
      await sleep(1_000);
      client.crash();
    }
    await sleep(40_000);
    expect(setup.gateway.counters.droppedCount).toBeGreaterThan(2);
  });
});
