// Java's "modified UTF-8" writes NUL as two bytes, and each half of a surrogate pair as three.

import { isUtf8 } from "node:buffer";

/** Also accepts standard UTF-8. Throws if the bytes are neither. */
export function decodeJavaText(bytes: Buffer): string {
  if (isUtf8(bytes)) return bytes.toString();
  const units = Buffer.allocUnsafe(bytes.length * 2);
  let length = 0;
  let index = 0;

  function readContinuation(): number {
    const byte = bytes[index++] ?? 0;
    if (byte >> 6 !== 0b10) throw notUtf8Error();
    return byte & 0x3f;
  }

  while (index < bytes.length) {
    let unit = bytes[index++] ?? 0;
    // Text in GBK can contain these overlong sequences, which would decode as an ASCII character.
    if (unit === 0xc1 || (unit === 0xc0 && bytes[index] !== 0x80)) throw notUtf8Error();
    if (unit >> 5 === 0b110) unit = ((unit & 0x1f) << 6) | readContinuation();
    else if (unit >> 4 === 0b1110)
      unit = ((unit & 0x0f) << 12) | (readContinuation() << 6) | readContinuation();
    else if (unit >= 0x80) throw notUtf8Error();
    length = units.writeUInt16LE(unit, length);
  }
  return units.toString("utf16le", 0, length);
}

export function encodeJavaText(text: string): Buffer {
  if (!text.includes("\0") && !/[\ud800-\udfff]/.test(text)) return Buffer.from(text);
  const bytes = Buffer.allocUnsafe(text.length * 3);
  let length = 0;
  for (let index = 0; index < text.length; index += 1) {
    const unit = text.charCodeAt(index);
    if (unit > 0 && unit < 0x80) {
      bytes[length++] = unit;
      continue;
    }
    if (unit < 0x800) bytes[length++] = 0xc0 | (unit >> 6);
    else {
      bytes[length++] = 0xe0 | (unit >> 12);
      bytes[length++] = 0x80 | ((unit >> 6) & 0x3f);
    }
    bytes[length++] = 0x80 | (unit & 0x3f);
  }
  return bytes.subarray(0, length);
}

function notUtf8Error(): Error {
  return new Error("a string is not valid UTF-8: convert it, or send it in a BytesMessage");
}
