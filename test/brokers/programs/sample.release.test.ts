import { test } from "vitest";
import { checkSample, sampleTimeoutMs } from "./sample.ts";

test(
  "the sample of generated JMS programs breaks no rule on the gateway",
  { timeout: sampleTimeoutMs },
  () => checkSample("gateway"),
);
