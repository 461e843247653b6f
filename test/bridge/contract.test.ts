import { describe, expect, test } from "vitest";
import { providerContract, type SourceProvider } from "../../bridge/index.ts";
import { startExample } from "../examples/start-example.ts";
import { MemoryBroker } from "../support/memory-broker.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

function createSubject(destination: string) {
  const broker = new MemoryBroker("memory");
  return { source: broker.source(destination), target: broker.target(destination) };
}

describe.for(["queue://q", "topic://t"])("the in-memory broker's %s", (destination) => {
  for (const { name, run } of providerContract(() => createSubject(destination))) test(name, run);
});

test("the contract finds a source that ignores acknowledgements", async () => {
  const checks = providerContract(() => {
    const subject = createSubject("queue://q");
    const source: SourceProvider = {
      ...subject.source,
      connect: async (context) => ({
        ...(await subject.source.connect(context)),
        acknowledge: async () => {},
      }),
    };
    return { ...subject, source };
  });
  const failures = await Promise.all(checks.map(({ name, run }) => run().catch(() => name)));
  expect(failures.filter(Boolean)).toEqual([expect.stringContaining("redelivers only")]);
});

test("the example provider passes the contract", async () => {
  const example = startExample("custom-provider/check.mjs", scratchFolder(), {});
  expect(await example.exitCode, example.output()).toBe(0);
});
