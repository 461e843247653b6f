import { expect, test } from "vitest";
import { wireEventSchema } from "../../../core/model/event-schema.ts";

const state = { connection: "c", counter: 1, consumers: [], closed: false };
const stall = { consumer: "c1", messageId: "m", durationMs: 1, isBlocked: false };
const client = { address: "::1" };

test.for([
  {},
  { stalls: "none" },
  { stalls: [{ ...stall, messageId: "m".repeat(256) }] },
  { stalls: new Array(101).fill(stall) },
  { gatewayClients: { listed: new Array(11).fill(client), count: 11 } },
])("accepts a heartbeat, without a report that is malformed or too large (%#)", (report) => {
  const event = { event: "connection", state };
  expect(wireEventSchema.parse({ ...event, state: { ...state, ...report } })).toEqual(event);
});
