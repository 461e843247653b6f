// Runs the guides' recipes as they are printed.
import { readFileSync } from "node:fs";
import { parse } from "jsonc-parser";
import { expect, test } from "vitest";
import { accountId } from "../../../local/resources/resource-type.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { aFunction, aHandlerModule, toModules } from "../../support/virtual-aws/applications.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "../enforced-account.ts";
import { brokers, regions } from "../network.ts";

const exemptionHeading = "Leave a destination unprotected";

/** Deploys the first block below a heading, with a function for the queue in each region. */
async function start(guide: string, heading: string, queue: string) {
  const section = readFileSync(`docs/guides/${guide}.md`, "utf8").split(`\n## ${heading}\n`)[1];
  const recipe = /```jsonc\n(.*?)```/s.exec(section ?? "")?.[1] ?? expect.fail(`no ${heading}`);
  const file = {
    network: "shop",
    brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
    links: [{ link: "us <-> eu", standby: "sync" }],
    ...parse(`{${recipe}}`),
  };
  const handlers = brokers.map((broker) =>
    aFunction(broker, `app-${broker}`, queue, { timeoutSeconds: 30 }),
  );
  const received: string[] = [];
  const modules = toModules(handlers, () => aHandlerModule(({ text }) => void received.push(text)));
  const deployment = prepareNetwork(file, handlers);
  const { aws, calls, grant } = await startEnforcedAccount(deployment, {}, modules);
  const admin = await grant("operator", { operate: true }).connectAdminToPair();
  await sleep(120_000);
  return { aws, calls, admin, received, role: grant("app", { send: [`queue://${queue}`] }) };
}

test.for([
  ["us", "eu"],
  ["eu", "us"],
] as const)(
  "the ordering recipe recovers ten confirmed sends of %s",
  async ([from, to], { skip }) => {
    keepInCiIf(from === "us", skip);
    const queue = "orders.fifo";
    const { aws, admin, role, received } = await start("ordering", "Give the queue a home", queue);
    async function send(broker: typeof from, texts: readonly string[]): Promise<void> {
      const connection = await role.connect(broker);
      for (const text of texts) await connection.send(queue, text, { groupId: "o-1" });
      await connection.close();
    }
    const sent = Array.from({ length: 10 }, (_, index) => `event ${index}`);
    // With Lambda's polling stopped, no broker routes or copies the sends.
    for (const name of [`spanmq-shop-${from}-dispatch`, `app-${from}`])
      aws.throttledFunctions.add(`arn:aws:lambda:${regions[from]}:${accountId}:function:${name}`);
    await sleep(30_000);
    await send(from, sent);
    aws.fail(regions[from], "hang");
    await sleep(60_000);
    expect(received).toEqual([]);

    await admin.promote({ from, to });
    await send(to, ["later"]);

    await sleep(300_000);
    expect(received).toEqual([...sent, "later"]);
  },
);

test("the standby gets no copy of an exempt queue's message", async () => {
  const queue = "metrics.cpu";
  const { calls, role, received } = await start("standby", exemptionHeading, queue);
  const connection = await role.connect("eu");
  await connection.send(queue, "exempt-text");
  await connection.close();
  await sleep(60_000);
  expect(received).toEqual(["exempt-text"]);
  const carriers = calls.filter(({ input }) => JSON.stringify(input).includes("exempt-text"));
  expect(new Set(carriers.map(({ region }) => region))).toEqual(new Set([regions.eu]));
});

test("an operator can see where to look for a direct send", async () => {
  const destination = "queue://orders.new";
  const { admin, role } = await start("standby", exemptionHeading, "orders.new");
  const connection = await role.connect("us");
  const id = await connection.send(destination, "order");
  await connection.close();
  await sleep(180_000);
  const history = await admin.whyMessage({ destination, id });
  expect(history.brokers.flatMap(({ findings }) => findings)).toEqual([]);
  expect(history.unknown).toContainEqual({
    code: "direct",
    message: expect.stringMatching(/no broker has logged it.*consumer's log/),
  });
  const { items } = await admin.listTraffic({ broker: "us" });
  const traffic = items[0]?.queues?.find((queue) => queue.destination === destination);
  expect(traffic?.deleted.filter((rate) => rate > 0)).toHaveLength(1);
});
