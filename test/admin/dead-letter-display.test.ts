import { expect, test } from "vitest";
import { createNameMatcher } from "../../admin/brokers/names.ts";
import { createAdmin } from "../../admin/connect.ts";
import { toAttributes } from "../../aws/transport/codec.ts";
import { requireKnownReason } from "../../cli/admin/dlq-reasons.ts";
import { formatDeadLetter } from "../../cli/messaging/message-format.ts";
import { withPointer } from "../../core/message/formats/pointer.ts";
import { createMemoryBodies } from "../support/memory/bodies.ts";
import { createFakeBroker, region, toNetwork } from "./fake-broker.ts";

const input = { network: "n", brokers: { a: { region }, b: { region } } };
const [own, peer] = ["a", "b"].map(
  (id) => createFakeBroker(input, id, () => ({})).addresses.own.bodyBucket.name,
) as [string, string];

/** Lists one dead letter at a, which points to `bucket` and `key`. That object holds `stored`. */
async function listLetter(bucket: string, key: string, stored?: Uint8Array) {
  const bodies = createMemoryBodies();
  if (stored) bodies.objects.set(`${bucket}/${key}`, { bytes: stored, writtenAt: 0 });
  const empty = { body: { type: "text", text: "" }, native: {} } as const;
  const { body, native } = withPointer(empty, { bucket, key, bytes: 2_000_000 });
  const waiting = [{ MessageId: "m", Body: body.text, MessageAttributes: toAttributes(native) }];
  const brokers = ["a", "b"].map((id) => ({
    ...createFakeBroker(input, id, (request: object) =>
      "WaitTimeSeconds" in request ? { Messages: waiting.splice(0) } : {},
    ),
    bodies,
  }));
  const admin = createAdmin(toNetwork(brokers));
  const [letter] = await admin.listDeadLetters({ broker: "a", queue: "system" });
  if (!letter) throw new Error("The dead letter is missing.");
  return { admin, letter, calls: bodies.calls };
}

test.for([own, peer])("shows the size, start and address of a body in %s", async (bucket) => {
  const text = `\u001b\n${"€".repeat(1_000)}`;
  const { admin, letter } = await listLetter(bucket, "k", Buffer.from(text));
  const address = `s3://${bucket}/k`;
  expect(letter.largeBody).toEqual({ address, bytes: 2_000_000, startText: text.slice(0, 342) });
  expect(letter.message?.properties ?? {}).toEqual({});
  expect(formatDeadLetter(letter)).toContain(`2,000,000 bytes at ${address}\n  | \\u001b\n  | €€`);
  expect(Buffer.from(await admin.readLargeBody({ address })).toString()).toBe(text);
});

test.for([
  ["k.bin", Uint8Array.of(255, 0), { startBase64: "/wA=" }],
  ["k.utf16", Buffer.from("Zürich", "utf16le"), { startText: "Zürich" }],
  ["gone", undefined, { error: expect.stringContaining("does not exist") }],
] as const)("describes the start of the object %s", async ([key, stored, expected]) => {
  expect((await listLetter(own, key, stored)).letter.largeBody).toMatchObject(expected);
});

test.for([
  [`${own}0`, "k"],
  [own, "../other/k"],
] as const)("never reads %s/%s", async ([bucket, key]) => {
  const { admin, letter, calls } = await listLetter(bucket, key, Buffer.from("secret"));
  expect(letter.largeBody?.error).toContain("is not a body in a bucket of network n");
  await expect(admin.readLargeBody({ address: `s3://${bucket}/${key}` })).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
  });
  expect(calls).toEqual([]);
});

test("suggests a reason for a mistyped one", () => {
  expect(() => requireKnownReason("unrecoverabel")).toThrow("Did you mean unrecoverable?");
  expect(() => requireKnownReason("unrecoverable")).not.toThrow();
});

test("selects temporary destinations by a pattern", () => {
  const keys = ["temp-queue://us.c1.1", "temp-topic://us.c1.1", "queue://orders"];
  expect(keys.filter(createNameMatcher("temp-queue://>"))).toEqual([keys[0]]);
});

test("shows the size and start of a long body that is in the message itself", async () => {
  const { largeBody: _, message: _message, ...letter } = (await listLetter(own, "k")).letter;
  const shown = formatDeadLetter({ ...letter, body: "x".repeat(600_000) });
  expect(shown).toContain("body: 600,000 characters");
  expect(shown.length).toBeLessThan(2_000);
});
