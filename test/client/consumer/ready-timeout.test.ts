import { expect, test } from "vitest";
import { waitUntilReady } from "../../../client/consumer/ready.ts";
import { advance, useFakeClock } from "../fake-broker.ts";

useFakeClock();

test.for([
  [1, {}, 60],
  [1_000, {}, 100],
  [1_000, { timeout: 5_000 }, 5],
] as const)("%i consumers with the options %j may take %i s", async ([count, options, seconds]) => {
  const waiting = waitUntilReady(async () => ["control"], options, count);
  const failure = expect(waiting).rejects.toThrow(`not ready after ${seconds} s`);
  await advance(seconds * 1_000 + 500);
  await failure;
});
