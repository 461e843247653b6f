// What `why --id` tells an operator about a message that its consumers have tried.
import { expect, test } from "vitest";
import type { MessageHistory } from "../../admin/index.ts";
import { type Handler, UnrecoverableError } from "../../client/index.ts";
import { hourMs, minuteMs } from "../support/durations.ts";
import { aFunction, aHandlerModule } from "../support/virtual-aws/applications.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";
import { regions } from "./network.ts";

const network = {
  defaults: { queues: ["jobs"], topics: ["events"] },
  subscriptions: {
    hooks: { topic: "events" },
    mail: { topic: "events" },
    audit: { topic: "events" },
    large: { topic: "events", selector: "amount > 100" },
  },
  brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
  links: [{ link: "us <-> eu", standby: "sync" }],
};

/** Takes the step of its body for each delivery, and succeeds after the last. */
const followSteps: Handler = ({ text, deliveryCount }) => {
  const step = text.split(" ")[deliveryCount - 1];
  if (step === "fail") throw new Error("busy");
  return step === "wait" && { later: hourMs };
};

async function start() {
  const prepared = prepareNetwork(network, [aFunction("eu", "hooks", "hooks")], 0);
  const world = await startEnforcedAccount(prepared, {}, { hooks: aHandlerModule(followSteps) });
  const consume = ["jobs", "mail", "audit", "topic://events"];
  const app = world.grant("app", { consume, send: ["jobs", "topic://events"] });
  const operator = world.grant("operator", { operate: true });
  return { client: await app.connect("us"), admin: await operator.connectAdmin() };
}

/** Lists the findings as "broker subscription code failed/postponed/unfinished". */
function summarize({ brokers }: MessageHistory): string[] {
  const lines = brokers.flatMap(({ broker, findings, unknown }) =>
    [...findings, ...unknown].map((entry) => {
      const { failed, postponed, unfinished } = ("attempts" in entry && entry.attempts) || {};
      const counts = failed !== undefined && `${failed}/${postponed}/${unfinished}`;
      return [broker, entry.subscription, entry.code, counts].filter(Boolean).join(" ");
    }),
  );
  return [...new Set(lines)].sort();
}

test("tells a failing job from a delivered one, by its id or its deduplicationId", async () => {
  const { client, admin } = await start();
  const ask = (id: string) => admin.whyMessage({ destination: "jobs", id });
  let lastTriedAt = 0;
  await client.consume("jobs", (message) => {
    if (message.text.endsWith("wait")) lastTriedAt = Date.now();
    return followSteps(message);
  });
  await client.ready();
  const uuid = crypto.randomUUID();
  const direct = await client.send("jobs", "fail");
  const failing = await client.send("jobs", "fail fail wait", { deduplicationId: "job 1" });
  await client.send("jobs", "ok", { deduplicationId: uuid });
  await client.send("jobs", "ok", { deduplicationId: "tomorrow", delayMs: 24 * hourMs });
  await sleep(minuteMs);

  const history = await ask("job 1");
  expect(history).toEqual(await ask(failing));
  expect(summarize(history)).toEqual(["us routed", "us tried 2/1/0"]);
  const tried = history.brokers
    .flatMap(({ findings }) => findings)
    .find(({ attempts }) => attempts);
  expect(Math.abs(Number(tried?.at) - lastTriedAt)).toBeLessThan(2_000);
  expect(tried?.message).toMatch(/^Tried at least 3 times, .*2 failed, 1 postponed/);
  expect(history.unknown[0]?.message).toMatch(/may have handled it since.*after a redrive/);
  expect(summarize(await ask(direct))).toContain("us tried 1/0/1");
  expect(summarize(await ask(uuid))).toEqual(["us routed"]);
  expect((await ask(uuid)).unknown[0]?.message).toContain("No failed or postponed delivery");
  expect(summarize(await ask("tomorrow"))).toEqual(["us scheduled"]);
  expect(summarize(await ask("job 2"))).toEqual([]);
});

test.for([{ deduplicationId: "e-1" }, {}])(
  "answers for each subscription of an event with %j",
  async (options) => {
    const { client, admin } = await start();
    await client.consume("mail", () => {});
    await client.consume("audit", () => Promise.reject(new UnrecoverableError("bad")));
    await client.subscribeDurable("topic://events", "daily", () => ({ later: hourMs }));
    await client.ready();
    const published = await client.publish("events", "fail fail wait", options);
    const id = options.deduplicationId ?? published;
    await sleep(minuteMs);

    const history = await admin.whyMessage({ destination: "topic://events", id });
    expect(summarize(history)).toEqual([
      "eu queue://hooks routed",
      "eu queue://hooks tried 2/1/0",
      "us app:daily tried 0/1/0",
      "us queue://audit dead-lettered",
      "us queue://audit routed",
      "us queue://hooks routed",
      "us queue://mail routed",
      ...(options.deduplicationId ? ["us routed"] : []),
    ]);
    expect(history.unknown).toMatchObject([
      { subscription: "queue://large", message: expect.stringContaining("amount > 100") },
      { code: "consumption", message: expect.stringContaining("for a non-durable subscriber") },
      { code: "topic" },
    ]);
    const copy = await admin.whyMessage({ destination: "hooks", id });
    expect(summarize(copy)).toContain("eu tried 2/1/0");
  },
);
