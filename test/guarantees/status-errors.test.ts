// Compares the `StatusErrors` alarm with `spanmq status`, on the real stacks and a virtual clock.
import { expect, test } from "vitest";
import { connectAdmin } from "../../admin/index.ts";
import { UnrecoverableError } from "../../client/index.ts";
import { listStatusErrors } from "../../core/broker/health/status-errors.ts";
import { connectionRows } from "../../core/broker/state/rows.ts";
import { prepareNetwork } from "../combinations/enforced-account.ts";
import { watchPermissions } from "../combinations/permissions.ts";
import { permissivePolicy } from "../support/base-policy.ts";
import { createMemoryStateStore } from "../support/memory/state-store.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { captureMetrics } from "./health/account.ts";
import { watchAlarms } from "./health/alarms.ts";

const regions = { us: "us-east-1", eu: "eu-west-1" };
const input = {
  network: "shop",
  deployment: { alarmTopic: "alarms" },
  brokers: {
    us: {
      region: regions.us,
      queues: ["unlimited", "limited", "own"],
      consumers: [{ destination: "jobs", worker: true }],
      networkConnectors: [
        { name: "link", to: "eu" },
        { name: "off", to: "eu", autoStart: false },
      ],
      destinationPolicies: [
        { destination: "queue://unlimited", redeliveryPolicy: permissivePolicy.redeliveryPolicy },
        {
          destination: "queue://limited",
          redeliveryPolicy: { maximumRedeliveries: 999, redeliveryDelay: 1_000 },
        },
        { destination: "queue://own", deadLetterStrategy: { individualDeadLetterStrategy: {} } },
      ],
    },
    eu: { region: regions.eu },
  },
  jmsBridges: [
    {
      name: "archive",
      source: { broker: "us", destination: "done" },
      target: { broker: "us", destination: "archive" },
      qualityOfServiceMode: "DUPLICATES_OK",
    },
  ],
};
const { stacks } = prepareNetwork(input, [], 1);

async function start() {
  const permissions = watchPermissions(stacks);
  const metrics = captureMetrics();
  const aws = await startVirtualNetwork(stacks, { observe: permissions.check, settleMs: 130_000 });
  const admin = await connectAdmin({ network: "shop", brokers: [aws.locate("us")] });
  const us = await aws.connect("us");

  async function fail(queue: string, error = new Error("bad job")): Promise<void> {
    await us.consume(queue, () => Promise.reject(error));
    await us.send(queue, "job");
  }
  return { aws, admin, us, fail, permissions, metrics };
}

type World = Awaited<ReturnType<typeof start>>;

test.for<[string, (world: World) => unknown, RegExp | undefined]>([
  ["a handler fails within its limit", ({ fail }) => fail("limited"), undefined],
  ["a handler fails without a limit", ({ fail }) => fail("unlimited"), /keeps returning/],
  [
    "an individual dead-letter queue holds a message",
    ({ fail }) => fail("own", new UnrecoverableError("bad job")),
    /ActiveMQ.DLQ.Queue.own at us holds 1/,
  ],
  ["an operator stops a link", ({ admin }) => admin.stopLink("us:link"), /was stopped/],
  [
    "an operator stops a bridge",
    async ({ admin }) => (await admin.getBridge("archive")).stop(),
    /is stopped/,
  ],
  ["the peer's region fails", ({ aws }) => aws.fail(regions.eu, "error"), /^Link .*eu/],
])("the alarm agrees with status if %s", async ([, cause, error]) => {
  const world = await start();
  await cause(world);
  await sleep(7 * 60_000);
  const { problems } = await world.admin.status({ broker: "us" });
  // The errors of the broker itself are faults, which have their own alarm.
  const errors = problems.filter(({ severity, kind }) => severity === "error" && kind !== "broker");
  expect(errors.map(({ message }) => message)).toEqual(error ? [expect.stringMatching(error)] : []);
  const alarms = watchAlarms(stacks, world.metrics).listAlarms();
  expect(alarms.filter((text) => /^Broker us .* has a problem/.test(text))).toHaveLength(
    errors.length,
  );
  expect(world.permissions.listDenials()).toEqual([]);
});

test("counts a consumer that lacks its grant, while its connection lives", async () => {
  const stateStore = createMemoryStateStore();
  const connection = {
    connection: "c",
    phase: "live",
    leaseUntil: 10,
    refused: [{ missingGrant: "a" }],
  };
  await connectionRows(stateStore).write("c", connection as never, undefined);
  const config = { broker: "us", connectors: [] } as never;
  const listAt = (now: number) =>
    listStatusErrors({ stateStore } as never, config, {} as never, now);
  expect([await listAt(9), await listAt(10)]).toEqual([[expect.stringContaining("grant")], []]);
});

test("status and why name declared workers that are stopped or paused", async () => {
  const { admin, us } = await start();
  await us.send("jobs", "first");
  await sleep(8_000);
  expect(JSON.stringify(await admin.why({ destination: "jobs", from: "us" }))).toContain(
    "at us is stopped",
  );
  await (await us.consume("jobs", () => {})).pause();
  await us.send("jobs", "second");
  await sleep(8_000);
  expect((await admin.status({ broker: "us" })).problems).toContainEqual(
    expect.objectContaining({ message: expect.stringContaining("every consumer is paused") }),
  );
});
