import * as z from "zod";
import type { BrokerId } from "../../ids.ts";
import { onFirstUse } from "../../on-first-use.ts";
import { recoveries } from "../message.ts";
import type { Undecodable } from "../undecodable.ts";
import { bodyEncodings } from "./body.ts";
import { compactProperty } from "./properties.ts";
import { idSchema, recordSchema } from "./schema.ts";
import { parseJsonAttribute } from "./text.ts";

/**
 * Values of the header field `v`. The signature covers `v`, so the version proves whether a message
 * was signed with or without a dead-letter id (`burial`).
 */
export const headerVersions = { original: 1, withoutDeadLetterId: 2, withDeadLetterId: 3 } as const;

/** The highest known version. A header with a higher `min` is refused. */
const wireVersion = 4;

/** The fields that producers may set. They need no signature. */
const jmsFields = /* @__PURE__ */ onFirstUse(() => ({
  timestamp: z.int().exactOptional(),
  expiration: z.int().exactOptional(),
  priority: z.int().exactOptional(),
  deliveryMode: z.enum(["PERSISTENT", "NON_PERSISTENT"]).exactOptional(),
  correlationId: z.string().exactOptional(),
  replyTo: z.string().exactOptional(),
  type: z.string().exactOptional(),
  groupId: z.string().exactOptional(),
  groupSequence: z.int().exactOptional(),
  userId: z.string().exactOptional(),
  subject: z.string().exactOptional(),
  traceHeader: z.string().exactOptional(),
  connection: z.string().exactOptional(),
  jmsMessageId: z.string().exactOptional(),
  amqpDetails: z.string().exactOptional(),
  /** Set by JMS bridges, some of which have no signing key. */
  bridgeTrail: z.array(z.string()).exactOptional(),
}));

/** The `SpanMQ` attribute. Default values are omitted, and unknown fields are ignored. */
const headerSchema = /* @__PURE__ */ onFirstUse(() =>
  z.object({
    v: z.int().min(1),
    ...jmsFields(),
    /** A scheduled message is due at `deliveryTime`, and `delay` ms after AWS accepted it. */
    deliveryTime: z.int().exactOptional(),
    delay: z.int().exactOptional(),
    /** The broker that takes the message from its ingress queue turns this into the message id. */
    deduplicationId: idSchema<string>().exactOptional(),
    /** The message id that a client chose for a queue with the `direct` policy. */
    directId: z.string().exactOptional(),
    /** Random, and shared by the copies of one send. Readers derive the message id from it. */
    token: z.string().exactOptional(),
    properties: recordSchema(compactProperty()).exactOptional(),
    /** Producer attributes that could not be sent as attributes, as `name: [type, value]`. */
    native: recordSchema(z.tuple([z.string(), z.string()])).exactOptional(),
    content: z.enum(bodyEncodings).exactOptional(),
    // The remaining fields are set by the sending broker on each hop. They are trusted only in a
    // signed header.
    id: idSchema<string>().exactOptional(),
    /** The broker that sent and signed the message. */
    from: idSchema<BrokerId>().exactOptional(),
    /** The brokers visited before `from`. The receiver of a link appends `from`. */
    path: z.array(idSchema<BrokerId>()).exactOptional(),
    destination: idSchema<string>().exactOptional(),
    originalDestination: idSchema<string>().exactOptional(),
    /** How often the message was resent to its own queue, to outlast SQS's retention period. */
    copies: z.int().min(0).exactOptional(),
    /** The dead-letter id, which distinguishes the dead letters of one message. */
    burial: idSchema<string>().exactOptional(),
    /** Hashes that identify the messages that virtual destinations have already derived. */
    copyMarks: z.array(z.string()).exactOptional(),
    position: z.string().exactOptional(),
    recovery: z.enum(recoveries).exactOptional(),
    /** The id of the signing key. */
    kid: idSchema<string>().exactOptional(),
    sig: z.string().exactOptional(),
    /** A separate signature for the dead-letter id. */
    burialSig: z.string().exactOptional(),
  }),
);
export type Header = z.output<ReturnType<typeof headerSchema>>;

/** The fast path: checking common fields directly is much cheaper than running the schema. */
const commonFieldChecks: Readonly<Record<string, (value: unknown) => boolean>> = {
  v: (value) => value === headerVersions.original || value === headerVersions.withoutDeadLetterId,
  timestamp: Number.isSafeInteger,
  expiration: Number.isSafeInteger,
  priority: Number.isSafeInteger,
  correlationId: isText,
  replyTo: isText,
  type: isText,
  subject: isText,
  traceHeader: isText,
  jmsMessageId: isText,
  amqpDetails: isText,
  directId: isText,
  token: isText,
  groupId: isText,
  groupSequence: Number.isSafeInteger,
  id: isId,
  from: isId,
  path: (value) => Array.isArray(value) && value.every(isId),
  destination: isId,
  originalDestination: isId,
  position: isText,
  kid: isId,
  sig: isText,
};
const commonChecksByName = new Map(Object.entries(commonFieldChecks));

const minVersionSchema = /* @__PURE__ */ onFirstUse(() => z.object({ min: z.int().default(1) }));

/** Parses and validates the `SpanMQ` attribute. Does not verify its signature. */
export function parseHeader(text: string): Header | Undecodable {
  const json = parseJsonAttribute(text);
  return isCommonHeader(json) ? json : parseBySchema(json);
}

/** Validates any header, including those that the fast path does not cover. */
export function parseBySchema(json: unknown): Header | Undecodable {
  const needs = minVersionSchema().safeParse(json).data?.min ?? 1;
  if (needs > wireVersion) return { fault: "newer-version", needs, known: wireVersion };
  const parsed = headerSchema().safeParse(json);
  return parsed.success
    ? parsed.data
    : { fault: "malformed-header", why: z.prettifyError(parsed.error) };
}

/** Returns only the fields that producers may set. */
export function pickJmsFields(header: Header): Pick<Header, keyof ReturnType<typeof jmsFields>> {
  const picked: Record<string, unknown> = {};
  for (const name of Object.keys(header) as (keyof Header)[])
    if (Object.hasOwn(jmsFields(), name)) picked[name] = header[name];
  return picked;
}

function isText(value: unknown): boolean {
  return typeof value === "string";
}

function isId(value: unknown): boolean {
  return typeof value === "string" && value !== "";
}

function isCommonHeader(json: unknown): json is Header {
  if (typeof json !== "object" || json === null || !Object.hasOwn(json, "v")) return false;
  const fields = json as Record<string, unknown>;
  for (const name in fields) if (!commonChecksByName.get(name)?.(fields[name])) return false;
  return true;
}
