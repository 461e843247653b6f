import { describe, expect, test } from "vitest";
import { createMessageSender } from "../../../aws/destinations/sender.ts";
import { useEmulatorWorlds } from "../../support/worlds/emulator-world.ts";
import { openMemoryWorld } from "../../support/worlds/memory-world.ts";
import { usToEu } from "../../support/worlds/world.ts";
import { senderContract } from "../contracts/sender.ts";
import { addressResolver, orders, stubSns, stubSqs, unused } from "../fixtures.ts";

senderContract("memory targets", openMemoryWorld);
senderContract("SQS and SNS targets", useEmulatorWorlds());

describe("message sender", () => {
  test.for([
    { target: orders, fairGroup: undefined, expected: undefined },
    { target: orders, fairGroup: "tenant-7", expected: "tenant-7" },
    { target: { to: "link", link: usToEu } as const, expected: "queue://orders" },
    { target: { to: "own-queue", queue: "q" } as const, expected: "queue://orders" },
  ])("sends to a $target.to with the group $expected", async (row) => {
    const { target, fairGroup, expected } = row;
    const groups: unknown[] = [];
    const sqs = stubSqs(({ Entries }: { readonly Entries: { MessageGroupId?: string }[] }) => {
      groups.push(...Entries.map(({ MessageGroupId }) => MessageGroupId));
      return { Successful: Entries };
    });
    const sns = stubSns(unused);
    const wire = { body: "x", attributes: {}, ...(fairGroup && { fairGroup }) };
    await createMessageSender({ addressResolver, sqs, sns, peerSqs: () => sqs }).sendBatch([
      { target, wire, group: "queue://orders" },
    ]);
    expect(groups).toEqual([expected]);
  });

  test("sends to local targets before a slow peer and reports only the link as in doubt", async () => {
    const calls: string[] = [];
    const accepting = ({ Entries }: { readonly Entries: readonly { readonly Id: string }[] }) =>
      calls.push("local") && { Successful: Entries };
    const silent = () => {
      calls.push("link");
      throw Object.assign(new Error("no answer within 3000 ms"), { name: "TimeoutError" });
    };
    const targets = createMessageSender({
      addressResolver,
      sqs: stubSqs(accepting),
      sns: stubSns(unused),
      peerSqs: () => stubSqs(silent),
    });
    const wire = { body: "x", attributes: {} };
    const answers = await targets.sendBatch([
      { target: { to: "link", link: usToEu }, wire },
      { target: orders, wire },
    ]);
    expect(answers.map(({ status }) => status)).toEqual(["unknown", "accepted"]);
    expect(calls).toEqual(["local", "link"]);
  });
});
