import type { JmsMessage } from "./jms-client.ts";

const values = {
  yes: "Boolean:true",
  byte: "Byte:-128",
  short: "Short:5",
  int: "Integer:5",
  smallLong: "Long:5",
  unsafeLong: "Long:9007199254740993",
  minLong: "Long:-9223372036854775808",
  float: "Float:0.1",
  double: "Double:5.0",
  notANumber: "Double:NaN",
  text: 'String:5 "é" 日本',
  empty: "String:",
  nothing: null,
};

const emoji = { face: "String:😀", family: "String:👩‍👩‍👧 𝄞" };

/** For Artemis only, because Classic's OpenWire client garbles emoji outside a text body. */
export const emojiSamples: readonly JmsMessage[] = [
  { kind: "text", body: "😀".repeat(50_000), properties: emoji },
  { kind: "map", body: { ...emoji, "🔑": "String:key" } },
  { kind: "stream", body: Object.values(emoji) },
  { body: "😀", correlationId: "order 😀", type: "📦", properties: { JMSXGroupID: "String:🧵" } },
];

/** Messages that a Java consumer must see exactly as the Java producer wrote them. */
export const samples: readonly JmsMessage[] = [
  { kind: "text", body: "héllo 😀 \u0001", properties: values },
  { kind: "text", body: "😀" },
  { kind: "text", body: "" },
  { kind: "text" },
  { kind: "text", body: "large ".repeat(50_000) },
  { kind: "bytes", body: "00ff80" },
  { kind: "bytes", body: "" },
  { kind: "object", body: "a serialized string" },
  { kind: "map", body: { ...values, char: "Character:é", bytes: "byte[]:00ff" } },
  { kind: "map", body: {} },
  { kind: "stream", body: [...Object.values(values), "Character:é"] },
  { kind: "stream", body: [] },
  { body: "", correlationId: "ID:request-1", replyTo: "queue://replies", priority: 9 },
  { body: "", correlationId: "order 7", replyTo: "topic://replies", priority: 0 },
  { body: "", deliveryMode: 1 },
  { body: "", deliveryMode: 2, expiration: 0 },
  { body: "", properties: { JMSXGroupID: "String:group", JMSXGroupSeq: "Integer:3" } },
];
