// The steps that `status` and `promote` add to the runbook, for a network that needs them.
import { expect, test } from "vitest";
import type { CheckedHandler } from "../../local/handlers/options.ts";
import { regions } from "../combinations/network.ts";
import { startVerifyWorld } from "../combinations/verify-world.ts";
import { minuteMs } from "../support/durations.ts";
import { aFunction } from "../support/virtual-aws/applications.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { endpoints } from "../support/virtual-aws/sdk.ts";

const pair = ["--from", "us", "--to", "eu"];
const stepLine =
  /(Before you move|Until the promotion ends|As soon as us|Now that us|After the promotion|To move it back|Ctrl-C does not stop the move).*/g;

function toFunction(broker: string, queue: string, countsFailures = true): CheckedHandler {
  return aFunction(broker, `${broker}-${queue.replace(".", "-")}`, queue, { countsFailures });
}

/** Follows the runbook, and returns the steps that each of its commands has printed. */
async function followRunbook(
  { aws, run }: Awaited<ReturnType<typeof startVerifyWorld>>,
  afterPromotion = async () => {},
) {
  async function read(...args: string[]): Promise<string[]> {
    const { code, stdout, stderr } = await run(...args);
    if (args[0] !== "status") expect(code, stderr).toBe(0);
    return `${stderr}${stdout}`.match(stepLine) ?? [];
  }
  await sleep(2 * minuteMs);
  aws.fail(regions.us, "error");
  const down = await read("status");
  const promote = await read("promote", ...pair, "--all", "--yes");
  const promoted = await read("status");
  await afterPromotion();
  aws.restore(regions.us);
  await sleep(3 * minuteMs);
  const returned = await read("status");
  return { down, promote, promoted, returned, end: await read("promote", "--end", ...pair) };
}

const links = [{ link: "us <-> eu", standby: "sync" }];
const brokers = { us: { region: regions.us }, eu: { region: regions.eu } };

test("prints no step for SpanMQ's functions, even before their first receipt", async () => {
  const functions = ["us", "eu"].flatMap((broker) =>
    ["orders", "billing"].map((queue) => toFunction(broker, queue)),
  );
  const defaults = { queues: ["orders"], topics: ["events"] };
  const subscriptions = { billing: { topic: "topic://events" } };
  const world = await startVerifyWorld({ defaults, subscriptions, brokers, links }, 0, functions);
  await world.run("pause", "orders", "--broker", "us");
  await world.run("send", "orders", "waiting", "--broker", "us");
  expect(Object.values(await followRunbook(world)).flat()).toEqual([]);
});

test("prints each step that a network needs before it is due", async () => {
  const network = {
    defaults: {
      queues: ["exports", "done", "homed.fifo", "counted.fifo"],
      topics: ["news", "ledger.fifo", "payments.fifo"],
      destinationPolicies: ["homed", "counted", "billing"].map((name) => ({
        destination: `queue://${name}.fifo`,
        home: "us",
      })),
    },
    // The home of billing.fifo keeps the order of payments.fifo, whose producers need no pause.
    subscriptions: {
      "billing.fifo": { topic: "payments.fifo" },
      mail: { topic: "payments.fifo" },
    },
    brokers: { ...brokers, us: { ...brokers.us, consumers: [{ destination: "exports" }] } },
    links,
    jmsBridges: [
      {
        name: "archive",
        source: { broker: "us", destination: "done" },
        target: { broker: "us", destination: "archive" },
        qualityOfServiceMode: "DUPLICATES_OK",
      },
    ],
  };
  const functions = ["us", "eu"].flatMap((broker) => [
    toFunction(broker, "homed.fifo"),
    toFunction(broker, "billing.fifo"),
    toFunction(broker, "counted.fifo", false),
  ]);
  const world = await startVerifyWorld(network, 0, functions);
  const app = world.grant("app", { consume: ["topic://news", "topic://ledger.fifo"] });
  async function subscribe(broker: "us" | "eu", topic = "news", name = "daily"): Promise<void> {
    const client = await app.connect(broker);
    await client.subscribeDurable(`topic://${topic}`, name, () => {});
    await client.ready();
    await client.close();
  }
  await subscribe("us");
  await subscribe("us", "ledger.fifo", "books");

  const printed = await followRunbook(world, () => subscribe("eu"));

  const match = (...patterns: RegExp[]) => patterns.map((each) => expect.stringMatching(each));
  const pause =
    /^Before you move the producers: Pause the producers of topic:\/\/ledger.fifo until/;
  const later = [
    /^Until the promotion ends: Run the subscriber of app:books, app:daily at eu/,
    // No message was recovered, but us may still hold copies that eu would recover on its return.
    /^As soon as us answers: Stop any .* of queue:\/\/counted.fifo, queue:\/\/done, queue:\/\/exports at us/,
    /^As soon as us answers: Disable any function on queue:\/\/counted.fifo at us.*us-east-1/,
  ];
  expect(printed).toEqual({
    down: match(pause),
    promote: match(pause, ...later),
    promoted: match(...later),
    returned: match(
      ...later.map(({ source }) => new RegExp(source.replace("As soon as", "Now that"))),
    ),
    end: match(
      /spanmq durable move app:daily --from eu --to us/,
      /Ctrl-C does not stop the move.* Repeat this command .* spanmq status/,
      /Start any consumer or bridge of queue:\/\/counted.fifo, queue:\/\/done, queue:\/\/exports/,
      /Enable any function on queue:\/\/counted.fifo that/,
      /Stop each producer of .*counted.fifo, queue:\/\/homed.fifo, .*ledger.fifo, .* at eu/,
    ),
  });
  // A second end moves no home.
  expect((await world.run("promote", "--end", ...pair)).stderr).toContain(
    "Stop each producer of topic://ledger.fifo at eu",
  );
  // Without the endpoint, a command from a local rehearsal would reach AWS.
  const commands =
    Object.values(printed)
      .join()
      .match(/"aws lambda [^"]*"/g) ?? [];
  expect(commands).toHaveLength(7);
  for (const command of commands) expect(command).toContain(`--endpoint-url ${endpoints.lambda}`);
  expect(
    await world.run("durable", "move", "--from", "eu", "--to", "us", "app:daily", "--yes"),
  ).toMatchObject({ code: 0 });
});

test.for(["us sends no advisories", "the link is stopped", "eu missed the subscription"] as const)(
  "advises a pause for a FIFO topic's durable subscriber although %s",
  async (obstacle) => {
    const advisorySupport = obstacle !== "us sends no advisories";
    const network = {
      defaults: { topics: ["ledger.fifo"] },
      subscriptions: { mail: { topic: "ledger.fifo" } },
      brokers: { ...brokers, us: { ...brokers.us, advisorySupport } },
      links,
    };
    const { aws, grant, run } = await startVerifyWorld(network, 0, [toFunction("us", "mail")]);
    if (obstacle === "the link is stopped")
      expect(await run("link", "stop", "eu -> us", "--yes")).toMatchObject({ code: 0 });
    if (obstacle === "eu missed the subscription") aws.failService(regions.eu, "lambda-polling");
    const client = await grant("app", { consume: ["topic://ledger.fifo"] }).connect("us");
    await client.subscribeDurable("topic://ledger.fifo", "books", () => {});
    await sleep(4 * minuteMs);
    await client.close();
    aws.fail(regions.us, "error");
    aws.restore(regions.eu);
    await sleep(3 * minuteMs);
    const { stdout, stderr } = await run("promote", ...pair, "--all", "--yes");
    expect(stderr + stdout).toContain("Pause the producers of topic://ledger.fifo");
  },
);
