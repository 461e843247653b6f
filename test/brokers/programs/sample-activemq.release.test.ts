import { test } from "vitest";
import { checkSample, sampleTimeoutMs } from "./sample.ts";

// This checks the rules, not SpanMQ.
test(
  "the sample of generated JMS programs breaks no rule on ActiveMQ",
  { timeout: sampleTimeoutMs },
  () => checkSample("activemq"),
);
