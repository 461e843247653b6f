import { expect, test } from "vitest";
import { hasId } from "../../admin/messages/ids.ts";
import { filterLetters } from "../../cli/console/ui/messages/letter-groups.ts";

test.for([
  [undefined, "ID:AMQP_NO_PREFIX:5f0c", true],
  [undefined, "ID:SpanMQ:5f0c:1:23:1", true],
  [undefined, "ID:AMQP_NO_PREFIX:", false],
  [undefined, "ID:AMQP_NO_PREFIX:5f0d", false],
  ["ID:host-1:1:1:1:7", "ID:host-1:1:1:1:7", true],
  ["ID:host-1:1:1:1:7", "ID:host-1:1:1:1:70", false],
  ["ID:host-1:1:1:1:7", "5f0c", true],
  ["order-17", "ID:AMQP_NO_PREFIX:order-17", true],
  ["ID:AMQP_ULONG:7", "7", true],
  ["ID:AMQP_ULONG:7", "ID:SpanMQ:ID:AMQP_ULONG:7:1:23:1", true],
  ["ID:AMQP_ULONG:7", "ID:AMQP_BINARY:7", false],
] as const)(
  "a dead letter with the producer's id %s has the id %s: %s",
  ([chosen, id, isFound]) => {
    const message = { text: "", ...(chosen && { jmsMessageId: chosen }) };
    const letter = { id: "5f0c", message };
    expect(hasId(letter, id)).toBe(isFound);
    const found = filterLetters([letter as never], { destination: "", reason: "", text: id });
    expect(found).toHaveLength(isFound ? 1 : 0);
  },
);
