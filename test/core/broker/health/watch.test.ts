import { parse } from "jsonc-parser";
import { expect, it } from "vitest";
import { createAddressResolver } from "../../../../aws/addresses.ts";
import { renderProject } from "../../../../cli/project/project-template.ts";
import { checkHealth } from "../../../../core/broker/health/check.ts";
import { clearFault, getStallId } from "../../../../core/broker/health/faults.ts";
import { watchSources } from "../../../../core/broker/health/watch.ts";
import { listStackQueues } from "../../../../core/broker/stack-queues.ts";
import { type BridgeState, runningState } from "../../../../core/jms-bridge/state.ts";
import { aBrokerConfig } from "../../../support/broker-config.ts";
import { sha256 } from "../../../support/hash.ts";
import { createMemoryStateStore } from "../../../support/memory/state-store.ts";

interface Scene {
  /** The messages in the bridge's source at each tick. */
  readonly depths: readonly number[];
  readonly bridge?: object;
  readonly state?: Partial<BridgeState>;
  readonly makesProgress?: boolean;
}

const arn = "arn:aws:sqs:us-east-1:000000000000:source";
const polled = { source: { arn, roleArn: "arn:aws:iam::000000000000:role/reader" } };

it.each<[string, Scene, string[]]>([
  ["is unread at two ticks", { depths: [1, 1] }, []],
  ["is unread at three ticks", { depths: [1, 1, 1] }, ["makes no progress with 1 message"]],
  ["is empty at one tick", { depths: [1, 1, 0, 1, 1] }, []],
  ["is busy", { depths: [5, 5, 200_000, 200_000], makesProgress: true }, []],
  [
    "waits for a full batch",
    { depths: [1, 1, 1, 1, 1], bridge: { maxBatchSize: 10, maxBatchTime: -1 } },
    [],
  ],
  ["belongs to a paused bridge", { depths: [1, 1, 1], state: { paused: true } }, []],
  [
    "belongs to a failed bridge",
    { depths: [0], state: { phase: "failed" } },
    ["has a bridge that is failed"],
  ],
  ["is not polled", { depths: [0, 0, 0], bridge: polled }, ["does not poll the source"]],
  [
    "its function does not check",
    { depths: [0, 0, 0], bridge: { source: { arn } } },
    ["does not check"],
  ],
])(
  "checks a bridge's source that %s",
  async (_, { depths, bridge, state, makesProgress }, expected) => {
    const definition = {
      name: "b",
      source: { broker: "us", destination: "queue://source" },
      target: { broker: "us", destination: "queue://target" },
      qualityOfServiceMode: "DUPLICATES_OK" as const,
      ...bridge,
    };
    const input = {
      network: "n",
      brokers: { us: { region: "us-east-1" } },
      jmsBridges: [definition],
    };
    const config = aBrokerConfig(input, "us");
    const { own } = createAddressResolver(config, sha256);
    const stateStore = createMemoryStateStore();
    let faults: readonly { readonly what: string }[] = [];
    for (const [minute, depth] of depths.entries()) {
      const ports = {
        stateStore,
        countUnfinished: async (queueArn: string) => (queueArn.endsWith("-source") ? depth : 0),
        readBridgeState: async () => ({ ...runningState, ...state }),
      };
      const now = minute * 60_000;
      faults = [
        ...(await watchSources(ports, config, own, now)),
        ...(await checkHealth(ports, now)),
      ];
      if (makesProgress) await clearFault(stateStore, getStallId(own.queue("source")));
    }
    expect(faults.map(({ what }) => what)).toEqual(
      expected.map((text) => expect.stringContaining(text)),
    );
  },
);

it.each([
  ["a queue", { source: { broker: "us", destination: "queue://orders.new" } }],
  ["a FIFO queue", { source: { broker: "us", destination: "queue://orders.fifo" } }],
  ["a topic", { source: { broker: "us", destination: "topic://prices" } }],
  ["a selection", { source: { broker: "us", destination: "queue://jobs" }, selector: "a = 1" }],
])("counts only existing queues, once each, if init's file bridges %s", async (_, bridge) => {
  const file = parse(renderProject(".", "network.jsonc")["network.jsonc"] ?? "");
  const target = { broker: "eu", destination: `${bridge.source.destination}.copy.fifo` };
  const jmsBridges = [{ name: "b", target, qualityOfServiceMode: "DUPLICATES_OK", ...bridge }];
  const config = aBrokerConfig({ ...file, jmsBridges, bestEffortFifoQueues: [">"] }, "us");
  const { own } = createAddressResolver(config, sha256);
  const counted: string[] = [];
  const ports = {
    stateStore: createMemoryStateStore(),
    countUnfinished: async (queueArn: string) => {
      counted.push(queueArn);
      return 0;
    },
    readBridgeState: async () => runningState,
  };
  await watchSources(ports, config, own, 0);
  const { fed, resting } = listStackQueues(config, own);
  const existing = [own.controlQueue, ...fed, ...resting].map(own.queueArn);
  expect(counted.filter((queueArn) => !existing.includes(queueArn))).toEqual([]);
  expect(counted).toEqual([...new Set(counted)]);
  expect(counted).toEqual(expect.arrayContaining(fed.map(own.queueArn)));
});
