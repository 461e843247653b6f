import { expect, test } from "vitest";
import { decodeIngress } from "../../../../core/message/decode/decode.ts";
import { fromEntryRecord } from "../../../../core/message/formats/entry-record.ts";
import { toOversizedDeadLetter } from "../../../../core/message/formats/oversized.ts";
import { readWirePointer } from "../../../../core/message/formats/pointer.ts";

const record = { ref: "1", id: "1", sentAt: 1, receiveCount: 1, attributes: {} };
const pointTo = (s3BucketName: string) => JSON.stringify(["pointer", { s3BucketName, s3Key: "k" }]);

test("keeps a pointer to the application's own bucket", () => {
  const attributes = { ExtendedPayloadSize: { type: "Number", value: "5" } };
  const converted = fromEntryRecord({ ...record, body: pointTo("own"), attributes }, "queue://a");
  expect(converted.attributes).toMatchObject(attributes);
});

test("ignores a pointer inside a body that looks like an SNS envelope", () => {
  const body = JSON.stringify({
    Type: "Notification",
    MessageId: "1",
    TopicArn: "arn:aws:sns:us-east-1:123456789012:news",
    Message: pointTo("spanmq-bodies-1"),
    MessageAttributes: { ExtendedPayloadSize: { Type: "Number", Value: "5" } },
  });
  expect(readWirePointer({ ...record, body })).toMatchObject({ key: "k" });
  expect(readWirePointer(fromEntryRecord({ ...record, body }, "queue://a"))).toBeUndefined();
});

test("an attribute named destination is the sender's data, and not an address", () => {
  const attributes = { destination: { type: "String.uri", value: "queue://other" } };
  const converted = fromEntryRecord({ ...record, body: "text", attributes }, "queue://a");
  expect(decodeIngress(converted, { self: "us" } as never)).toMatchObject({
    message: { destination: { kind: "queue", name: "a" }, native: attributes },
  });
  expect(toOversizedDeadLetter(converted).attributes).toEqual(attributes);
});
