import { expect, test } from "vitest";
import type { CopyCollector } from "../../../../core/broker/standby/copies/collector.ts";
import { finishCopies } from "../../../../core/broker/standby/intake.ts";
import { aRecord } from "../../../support/a-message.ts";

// A record can collect receives while it waits for a promotion.
test.for([
  { kind: "standard", fields: {}, delaySeconds: 55 },
  { kind: "FIFO", fields: { group: "g" }, delaySeconds: 55 },
])("a $kind record whose copy fails is retried after $delaySeconds s", async (row) => {
  const record = { ...aRecord(), ref: "a", receiveCount: 20, ...row.fields };
  const copies = { refs: new Set(["a"]), flush: async () => "denied" } as CopyCollector;
  const routing = Promise.resolve([{ ref: "a", action: "delete", steps: [] } as const]);
  expect(await finishCopies(copies, [record], routing)).toMatchObject([
    { action: "retry", delaySeconds: row.delaySeconds },
  ]);
});
