import { describe, expect, test } from "vitest";
import { toDestination } from "../../../../core/destination/destination.ts";
import { brokerId } from "../../../../core/ids.ts";
import { decodeBacklog, decodeConsumed } from "../../../../core/message/decode/decode.ts";
import { encodeMessage } from "../../../../core/message/encode/encode.ts";
import type { WireMessage } from "../../../../core/message/message.ts";
import { signHops } from "../../../../core/message/wire/signature.ts";
import { aMessage, aRecord } from "../../../support/a-message.ts";
import { sha256 } from "../../../support/hash.ts";
import { readHeader } from "../../../support/header.ts";
import { aKey } from "../../../support/signing.ts";

const [us, eu] = [brokerId("us"), brokerId("eu")];
const { signer, verify } = aKey("us-1");
const context = { self: us, verify, hash: sha256 };
const sender = { broker: us, signer, hash: sha256 };
const queue = toDestination("queue://orders.new");

const sent = aMessage({
  id: "far-1",
  brokerPath: [eu],
  correlationId: "c",
  copies: 3,
  originalDestination: toDestination("queue://a,b"),
});
const wire = encodeMessage(sent, sender);
const header = JSON.parse(wire.attributes.SpanMQ?.value ?? "");

function withHeader(fields: object, body = wire.body): WireMessage {
  return {
    body,
    attributes: {
      ...wire.attributes,
      SpanMQ: { type: "String", value: JSON.stringify({ ...header, ...fields }) },
    },
  };
}

describe("hop fields", () => {
  test("are trusted if this broker signed them", () => {
    expect(decodeBacklog(aRecord(wire), queue, context)).toMatchObject({ message: sent });
  });

  test.for([
    { changed: "id", tampered: withHeader({ id: "other" }) },
    { changed: "path", tampered: withHeader({ path: [] }) },
    { changed: "sender", tampered: withHeader({ from: "eu" }) },
    { changed: "destination", tampered: withHeader({ destination: "queue://other" }) },
    {
      changed: "original destination",
      tampered: withHeader({ originalDestination: "queue://other" }),
    },
    { changed: "version", tampered: withHeader({ v: 1 }) },
    { changed: "burial", tampered: withHeader({ burial: "added" }) },
    { changed: "body", tampered: { ...wire, body: "bye" } },
    { changed: "content marker", tampered: withHeader({ content: "empty-text" }) },
    { changed: "signature", tampered: withHeader({ sig: "AAAA" }) },
    { changed: "signature, taken away", tampered: withHeader({ sig: undefined }) },
  ])("are ignored after a change to the $changed", ({ tampered }) => {
    const arrival = decodeBacklog(aRecord(tampered), queue, context);
    expect(arrival).toMatchObject({
      message: {
        id: "transport-1",
        brokerPath: [],
        copies: 0,
        destination: queue,
        correlationId: "c",
      },
    });
    expect(arrival).not.toHaveProperty("message.originalDestination");
  });

  test("a message moved to another queue keeps its id and takes that queue's destination", () => {
    const other = toDestination("queue://other");
    expect(decodeBacklog(aRecord(wire), other, context)).toMatchObject({
      message: { id: "far-1", destination: other },
    });
  });

  test("an unknown key makes a broker retry, but a consumer treats the message as unsigned", () => {
    const unknown = aRecord(encodeMessage(sent, { ...sender, signer: { ...signer, kid: "us-2" } }));
    expect(decodeBacklog(unknown, queue, context)).toEqual({
      arrival: "unknown-key",
      ref: "r-1",
      kid: "us-2",
    });
    expect(decodeConsumed(unknown, { ...context, destination: queue })).toMatchObject({
      message: { id: "transport-1", destination: queue },
    });
  });
});

describe("two versions of the wire format", () => {
  const newer = (fields: object): WireMessage => {
    const { id, from, path, destination } = header;
    return withHeader({
      originalDestination: undefined,
      ...signHops(
        [{ hop: { v: 2, id, from, path, destination }, body: wire.body }],
        signer,
        sha256,
      )[0],
      ...fields,
    });
  };

  test("reads a compatible newer header and ignores unknown fields", () => {
    const arrival = decodeBacklog(aRecord(newer({ min: 1, mood: "fine" })), queue, context);
    expect(arrival).toMatchObject({ message: { id: "far-1", brokerPath: [eu] } });
  });

  test("asks for a broker update if the header needs a newer reader", () => {
    expect(
      decodeBacklog(aRecord(newer({ min: 5, priority: { any: "shape" } })), queue, context),
    ).toMatchObject({
      arrival: "undecodable",
      why:
        "the message needs wire format version 5, " +
        "but this broker supports up to 4: update this broker",
    });
  });

  test("keeps the signed text of version 1, which waiting messages have", () => {
    const hop = { v: 1, id: "m", from: us, path: [eu], destination: "queue://a" };
    const signed: string[] = [];
    const sign = (texts: readonly string[]) => texts.map((text) => `${signed.push(text)}`);
    signHops([{ hop, body: "hello" }], { kid: "k", sign }, () => "digest");
    expect(signed).toEqual(['["SpanMQ",1,"m","us",["eu"],"queue://a",null,null,"digest"]']);
  });
});

describe("the dead-letter id", () => {
  const signed = readHeader(encodeMessage({ ...sent, burial: "b1" }, sender).attributes);
  const decode = (fields: object) =>
    decodeBacklog(aRecord(withHeader({ ...signed, ...fields })), queue, context);

  test("is accepted with its signature", () => {
    expect(decode({})).toMatchObject({ message: { id: "far-1", burial: "b1" } });
  });

  test.for([
    { change: "replaced", fields: { burial: "b2" } },
    { change: "removed", fields: { burial: undefined, burialSig: undefined } },
    { change: "left without its signature", fields: { burialSig: undefined } },
    { change: "passed off as version 1", fields: { v: 1, burial: "b2" } },
  ])("invalidates the signature when it is $change", ({ fields }) => {
    expect(decode(fields)).toMatchObject({ message: { id: "transport-1" } });
  });
});
