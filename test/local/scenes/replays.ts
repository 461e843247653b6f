import type { Scene } from "./scene.ts";
import type { Reader, Stage } from "./stage.ts";

/** If the conduit ignores selectors, this consumer attracts messages that it never consumes. */
function addNonMatchingConsumer(stage: Stage, broker: string): Promise<Reader> {
  return stage.read(broker, "queue://orders", { selector: "1 = 0" });
}

const ignoreSelectors = { conduitSelectors: "ignore" } as const;

function withReplay(policy: object) {
  return {
    destinationPolicies: [{ destination: "queue://>", replayWhenNoConsumers: true, ...policy }],
  };
}

/** Leaves a message unconsumed on b, then starts a consumer on its origin, a. */
async function strandMessage(stage: Stage) {
  const nonMatching = await addNonMatchingConsumer(stage, "b");
  await stage.send("a", "queue://orders", ["m"]);
  await stage.eventually(() => stage.depth("b", "queue://orders")).toBe(1);
  return { nonMatching, origin: await stage.read("a", "queue://orders") };
}

/** Scenes for selectors across links and for replayWhenNoConsumers. */
export const replays: readonly Scene[] = [
  {
    rule: "CND-5, better: a conduit forwards only messages that match a remote selector",
    links: "a -> b",
    play: async ({ read, send, depth, eventually, expect }) => {
      const [blue, red] = [
        await read("b", "queue://orders", { selector: "colour = 'blue'" }),
        await read("b", "queue://orders", { selector: "colour = 'red'" }),
      ];
      for (const colour of ["blue", "red", "green"])
        await send("a", "queue://orders", [colour], { properties: { colour } });
      await eventually(() => [blue.texts(), red.texts()]).toEqual([["blue"], ["red"]]);
      await eventually(() => depth("a", "queue://orders")).toBe(1);
      const local = await read("a", "queue://orders");
      await eventually(local.texts).toEqual(["green"]);
      expect([blue.texts(), red.texts()]).toEqual([["blue"], ["red"]]);
    },
  },
  {
    rule: "CND-5: a conduit that ignores selectors strands non-matching messages on the peer",
    links: "a -> b",
    connector: ignoreSelectors,
    play: async ({ read, send, depth, eventually }) => {
      const blue = await read("b", "queue://orders", { selector: "colour = 'blue'" });
      for (const colour of ["blue", "green"])
        await send("a", "queue://orders", [colour], { properties: { colour } });
      await eventually(async () => [
        blue.texts(),
        await depth("b", "queue://orders"),
        await depth("a", "queue://orders"),
      ]).toEqual([["blue"], 1, 0]);
    },
  },
  {
    rule: "A28: selectorAware replays a message that no local selector matches",
    links: "a <-> b",
    connector: ignoreSelectors,
    // With replay, `a` would send the message back while its cached view lacks the new consumer.
    overrides: {
      brokers: {
        a: withReplay({ replayWhenNoConsumers: false }),
        b: withReplay({ selectorAware: true }),
      },
    },
    play: async (stage) => {
      const { origin } = await strandMessage(stage);
      await stage.eventually(origin.texts).toEqual(["m"]);
      stage.expect(origin.received[0]?.brokerPath).toEqual(["a", "b"]);
    },
  },
  {
    rule: "A29: without selectorAware, replay waits until the non-matching consumer closes",
    links: "a <-> b",
    connector: ignoreSelectors,
    overrides: { brokers: { b: withReplay({}) } },
    play: async (stage) => {
      const { nonMatching, origin } = await strandMessage(stage);
      await stage.tick("b");
      stage.expect([origin.texts(), await stage.depth("b", "queue://orders")]).toEqual([[], 1]);
      await nonMatching.close();
      await stage.eventually(origin.texts).toEqual(["m"]);
    },
  },
  {
    rule: "REP-5: a message is replayed automatically after replayDelay",
    links: "a <-> b",
    connector: ignoreSelectors,
    overrides: { brokers: { b: withReplay({ replayDelay: 3_000 }) } },
    play: async (stage) => {
      const startedAt = Date.now();
      const { nonMatching, origin } = await strandMessage(stage);
      await nonMatching.close();
      await stage.eventually(origin.texts).toEqual(["m"]);
      stage.expect(Date.now() - startedAt).toBeGreaterThanOrEqual(3_000);
    },
  },
];
