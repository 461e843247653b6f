import { expect, test } from "vitest";
import { createReceiptJournal } from "../../client/standby/standby.ts";
import { brokerId } from "../../core/ids.ts";
import { stubSqs } from "../aws/fixtures.ts";
import { aBrokerConfig } from "../support/broker-config.ts";
import { networkOf, pair } from "../support/simulator/topologies.ts";

test.each([
  { fairTopics: true, expected: "topic://SpanMQ.Receipts" },
  { fairTopics: false, expected: undefined },
])("with fairTopics $fairTopics, a relayed receipt has the group $expected", async (row) => {
  const deployment = { fairTopics: row.fairTopics };
  const config = aBrokerConfig({ ...networkOf(pair), deployment }, "a");
  const groups: unknown[] = [];
  const sqs = stubSqs(({ Entries }: { Entries: { MessageGroupId?: string }[] }) => {
    groups.push(...Entries.map(({ MessageGroupId }) => MessageGroupId));
    return { Successful: Entries };
  });
  const journal = createReceiptJournal(
    { send: async () => [{ status: "unknown", why: "no answer" }] },
    () => sqs,
    () => ({ config }),
  );
  await journal.send([{ primary: brokerId("a"), standby: brokerId("b"), body: "{}" }]);
  expect(groups).toEqual([row.expected]);
});
