import { inflateSync } from "node:zlib";
import type { BridgeBody } from "../../../core/jms-bridge/runner/message.ts";
import { ByteReader, ByteWriter } from "./bytes.ts";
import type { WireMessage } from "./commands.ts";
import { type Dialect, javaDialect } from "./dialect.ts";
import { decodeJavaText } from "./java-text.ts";
import { decodeMap, decodeStream, encodeMap, encodeStream } from "./values.ts";

type Content = Pick<WireMessage, "type" | "content">;

const noBytes = Buffer.alloc(0);

/** Returns a message's uncompressed content, or undefined if that has more than `maxBytes`. */
export function inflateContent(
  { type, content = noBytes, isCompressed }: Content & Pick<WireMessage, "isCompressed">,
  maxBytes: number,
): Buffer | undefined {
  if (!isCompressed || content.length === 0) return content;
  if (type !== "BytesMessage") return inflate(content, maxBytes);
  const length = new ByteReader(content).readInteger(4);
  if (length > maxBytes) return undefined;
  // The Java client compresses its whole buffer, which can be twice as long as the body.
  const padded = inflate(content.subarray(4), 2 * length + 2_048);
  return padded && new ByteReader(padded).readBytes(length);
}

/** Throws if the content is malformed. A serialized Java object stays bytes. */
export function decodeBody(
  { type, content = noBytes }: Content,
  dialect = javaDialect,
): BridgeBody {
  switch (type) {
    case "TextMessage":
      return decodeText(content);
    case "BytesMessage":
      return { type: "bytes", bytes: new Uint8Array(content) };
    case "ObjectMessage":
      return { type: "object", bytes: new Uint8Array(content) };
    case "MapMessage":
      return { type: "map", entries: decodeMap(content, dialect) };
    case "StreamMessage":
      return { type: "stream", values: decodeStream(content, dialect) };
    default:
      return content.length === 0
        ? { type: "empty" }
        : { type: "bytes", bytes: new Uint8Array(content) };
  }
}

export function encodeBody(body: BridgeBody, dialect = javaDialect): Content {
  switch (body.type) {
    case "text":
      return { type: "TextMessage", content: encodeText(body.text, dialect) };
    case "bytes":
      return { type: "BytesMessage", content: toBuffer(body.bytes) };
    case "object":
      // Without content, the object is null. Empty content would fail to deserialize.
      return {
        type: "ObjectMessage",
        content: body.bytes.length > 0 ? toBuffer(body.bytes) : undefined,
      };
    case "map":
      return { type: "MapMessage", content: encodeMap(body.entries, dialect) };
    case "stream":
      return { type: "StreamMessage", content: encodeStream(body.values, dialect) };
    case "empty":
      return { type: "Message", content: undefined };
  }
}

function inflate(compressed: Buffer, maxOutputLength: number): Buffer | undefined {
  try {
    return inflateSync(compressed, { maxOutputLength });
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ERR_BUFFER_TOO_LARGE") return undefined;
    throw error;
  }
}

/** A null text has no content, or a negative length. */
function decodeText(content: Buffer): BridgeBody {
  const reader = new ByteReader(content);
  const length = reader.isAtEnd ? -1 : reader.readInteger(4);
  if (length < 0) return { type: "empty" };
  return { type: "text", text: decodeJavaText(reader.readBytes(length)) };
}

function encodeText(text: string, dialect: Dialect): Buffer {
  const writer = new ByteWriter();
  writer.writeSized(dialect.encodeText(text), 4);
  return writer.finish();
}

function toBuffer({ buffer, byteOffset, byteLength }: Uint8Array): Buffer {
  return Buffer.from(buffer, byteOffset, byteLength);
}
