import { expect, test } from "vitest";
import type { AdminNetwork } from "../../admin/brokers/network.ts";
import { describeFilledPauses } from "../../admin/standby/pauses.ts";
import type { RecoveryResult } from "../../admin/types/standby.ts";
import { pauseRows } from "../../core/broker/state/rows.ts";
import type { DestinationKey } from "../../core/destination/destination.ts";
import { createMemoryStateStore } from "../support/memory/state-store.ts";

const paused = { destination: "topic://prices" as DestinationKey, subscription: "shop:prices" };
const command = /run: spanmq resume topic:\/\/prices --subscription shop:prices --broker eu$/;

test.for([
  { filled: "it", ...paused, isNamed: true },
  { filled: "another", ...paused, subscription: "shop:audit", isNamed: false },
  { filled: "too many to list", destination: "topic://>", subscription: "(others)", isNamed: true },
  { filled: "many queues", destination: "queue://>", isNamed: false },
])("names a paused subscription: $isNamed, if a promotion fills $filled", async (count) => {
  const stateStore = createMemoryStateStore();
  await pauseRows(stateStore).write(
    "id",
    { ...paused, pausedAt: Date.now(), eventSources: [] },
    undefined,
  );
  const network = { open: async () => ({ stateStore, config: { broker: "eu" } }) };
  const result = { broker: "eu", destinations: [{ ...count, total: 1 }] };
  const warnings = await describeFilledPauses(
    network as unknown as AdminNetwork,
    result as unknown as RecoveryResult,
  );
  expect(warnings).toEqual(count.isNamed ? [expect.stringMatching(command)] : []);
});
