// Ids that one release stores and another compares. Their type does not show their form.

import { expect, test } from "vitest";
import { getEventSourceId } from "../../core/destination/consumer-queues.ts";
import { brokerId } from "../../core/ids.ts";
import { withPrimary } from "../../core/routing/to-primary.ts";
import { sha256 } from "../support/hash.ts";

test("an event source keeps its id in unreportedSources", () => {
  const queueArn = "arn:aws:sqs:us-east-1:000000000000:spanmq-compat-us-q-jobs";
  expect(getEventSourceId("bill", queueArn, sha256)).toBe("5bdbf27d");
});

test("a replayed message's dead-letter id starts with its primary", () => {
  expect(withPrimary("0123456789abcdef", brokerId("us"))).toBe("us:0123456789abcdef");
});
