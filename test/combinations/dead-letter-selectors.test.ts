import { expect, onTestFinished, test, vi } from "vitest";
import { parseQueueArn } from "../../aws/addresses.ts";
import { createProgram } from "../../cli/program.ts";
import { UnrecoverableError } from "../../client/index.ts";
import { mapValues } from "../../core/map-values.ts";
import { encodePack } from "../../core/message/formats/pack.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";
import { regions } from "./network.ts";

const network = prepareNetwork({
  brokers: { us: { region: regions.us, queues: ["hooks"], topics: ["events.fifo"] } },
});
const acme = ["--selector", "customer = 'acme' AND amount > 5"];

/** Leaves 20 dead letters. Those of acme have the amounts 0, 5, 10 and 15. */
async function start() {
  const { aws, grant } = await startEnforcedAccount(network);
  const operator = grant("operator", { operate: true });
  const client = await grant("app", { send: ["hooks"], consume: ["hooks"] }).connect();
  onTestFinished(() => client.close());
  const delivered: string[] = [];
  let isFixed = false;
  await client.consume("hooks", ({ text }) => {
    if (!isFixed) throw new UnrecoverableError("down");
    delivered.push(text);
  });
  for (let amount = 0; amount < 20; amount++) {
    const properties = { customer: amount % 5 ? "other" : "acme", amount };
    await client.send("hooks", `hook ${amount}`, { properties });
  }
  await sleep(30_000);
  isFixed = true;

  for (const [name, value] of Object.entries(operator.at().env)) vi.stubEnv(name, value);
  const stdout = vi.spyOn(process.stdout, "write").mockImplementation(accept);
  const stderr = vi.spyOn(process.stderr, "write").mockImplementation(accept);
  async function dlq(...args: string[]) {
    for (const stream of [stdout, stderr]) stream.mockClear();
    const place = ["--network", "shop", "--broker", "us", "--region", regions.us];
    const error = await createProgram()
      .parseAsync(["dlq", ...args, ...place], { from: "user" })
      .then(
        () => undefined,
        ({ message }: Error) => message,
      );
    await sleep(5_000);
    const [out, err] = [stdout, stderr].map(({ mock }) =>
      mock.calls.map(([text]) => text).join(""),
    );
    return { out, err, error };
  }
  return { aws, admin: await operator.connectAdmin(), delivered, dlq };
}

function accept(_text: unknown, onWritten?: unknown): boolean {
  if (typeof onWritten === "function") onWritten();
  return true;
}

test("list, show, redrive and delete select by a message's typed properties", async () => {
  const { admin, delivered, dlq } = await start();
  const listed = await dlq("list", ...acme);
  expect(listed.out).toMatch(/ActiveMQ.DLQ +us +destination +2\n/);
  expect(listed.err).toMatch(/dlq show .*--selector/);
  const shown = await dlq("show", ...acme);
  expect(shown.out?.match(/hook \d+/g)?.toSorted()).toEqual(["hook 10", "hook 15"]);
  expect(shown.err).toMatch(/dlq redrive .*--selector/);

  expect((await dlq("redrive", ...acme, "--yes")).out).toContain("Redrove 2 ");
  expect(delivered.toSorted()).toEqual(["hook 10", "hook 15"]);
  expect((await dlq("redrive", ...acme, "--yes")).err).toMatch(/Only us was searched.*--broker/);
  expect((await dlq("delete", ...acme, "--yes")).error).toContain("Nothing was deleted");
  expect((await dlq("delete", "--selector", "amount < 3", "--yes")).out).toContain("Deleted 3 ");
  const { deleted } = await admin.deleteDeadLetters({ broker: "us", selector: "amount = 19" });
  expect(deleted).toMatchObject([{ message: { text: "hook 19" } }]);
  expect(await admin.listDeadLetters({ broker: "us" })).toHaveLength(14);
});

test("each command refuses a bad selector, and says when its search stops at the limit", async () => {
  const { admin, dlq } = await start();
  const advice = /stopped at its limit.*add --search-limit 50000/;
  for (const command of [["list"], ["show"], ["redrive", "--yes"], ["delete", "--yes"]]) {
    expect((await dlq(...command, "--selector", "a =")).error).toContain('selector "a ="');
    expect((await dlq(...command, "--selector", " ")).error).toContain("the selector is empty");
    const search = [...command, "--selector", "amount > 99", "--search-limit"];
    expect((await dlq(...search, "19")).err).toMatch(advice);
    expect((await dlq(...search, "20")).err).not.toMatch(advice);
  }
  expect((await dlq("delete", "--yes")).error).toContain("Pass --id or --selector");
  expect(await admin.listDeadLetters({ broker: "us" })).toHaveLength(20);
});

test("a selector spares a pack, and a search says that a FIFO queue hides the rest of a group", async () => {
  const { aws, admin, dlq } = await start();
  const { items } = await admin.listDeadLetterQueues();
  const { url } = parseQueueArn(items.find(({ queue }) => queue === "system.fifo")?.arn ?? "");
  const message = { body: "order", attributes: { customer: { type: "String", value: "acme" } } };
  const { body, attributes } = encodePack([message, message], "topic://events.fifo");
  const MessageAttributes = mapValues(attributes, ({ value }) => ({
    DataType: "String",
    StringValue: value,
  }));
  for (let index = 0; index < 11; index++) {
    const ids = { MessageGroupId: "g", MessageDeduplicationId: `${index}` };
    const input = { QueueUrl: url, MessageBody: body, MessageAttributes, ...ids };
    aws.perform({ service: "sqs", operation: "SendMessage", region: regions.us, input });
  }
  await sleep(60_000);

  const selector = "customer IS NULL";
  expect((await admin.deleteDeadLetters({ broker: "us", selector })).deleted).toEqual([]);
  for (const command of [["list"], ["show"], ["redrive", "--yes"], ["delete", "--yes"]])
    expect((await dlq(...command, "--selector", selector)).err).toMatch(
      /system.fifo.*more may match.*first ten of a FIFO group/,
    );
});
