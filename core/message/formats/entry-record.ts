import type { NativeAttributes, TransportRecord } from "../message.ts";
import {
  destinationAttribute,
  extractNativeAttributes,
  headerAttribute,
  readTextAttribute,
  toTextAttribute,
} from "../wire/attributes.ts";
import { parseHeader } from "../wire/header.ts";
import { toXmlSafeJson } from "../wire/text.ts";
import { readPointer, withBody } from "./pointer.ts";

/**
 * Converts a record of an entry queue to a plain producer's record for the ingress queue. The sender
 * may reach only `destination`, so the record loses SpanMQ's attributes, and the attribute that
 * makes its body a pointer into a broker's bucket. The sender's own attribute named `destination`
 * moves into the header, where it is no address.
 *
 * The result can have twelve attributes, which is more than SQS accepts.
 */
export function fromEntryRecord<R extends TransportRecord>(record: R, destination: string): R {
  const body = { type: "text", text: record.body } as const;
  const content = { body, native: extractNativeAttributes(record.attributes, {}) };
  const { native } = readPointer(content) ? withBody(content, body) : content;
  const groupId = record.group ?? readTextAttribute(native, "JMSXGroupID");
  const own = native[destinationAttribute];
  const header = {
    v: 1,
    groupId,
    native: own && { [destinationAttribute]: [own.type, own.value] },
  };
  const attributes = {
    ...native,
    [destinationAttribute]: toTextAttribute(destination),
    // Without a header, a redrive could take the body for an SNS envelope with its own attributes.
    [headerAttribute]: toTextAttribute(toXmlSafeJson(header)),
  };
  return { ...record, attributes, entry: destination };
}

/** Returns the sender's attributes from those that `fromEntryRecord` made of them. */
export function toEntryAttributes(attributes: NativeAttributes): NativeAttributes {
  const { [destinationAttribute]: _address, [headerAttribute]: _header, ...sent } = attributes;
  const header = parseHeader(readTextAttribute(attributes, headerAttribute) ?? "");
  const own = "fault" in header ? undefined : header.native?.[destinationAttribute];
  return own ? { ...sent, [destinationAttribute]: { type: own[0], value: own[1] } } : sent;
}
