import { afterEach, beforeEach, vi } from "vitest";
import {
  type BridgeEvent,
  type BridgeMessage,
  createJmsBridge,
  type JmsBridgeOptions,
} from "../../bridge/index.ts";
import {
  aNumberedMessage,
  type EndOptions,
  listNumbers,
  MemoryBroker,
  readNumber,
} from "../support/memory-broker.ts";

export const modes = ["AT_MOST_ONCE", "DUPLICATES_OK", "ONCE_AND_ONLY_ONCE"] as const;

export function useVirtualClock(): void {
  beforeEach(() => void vi.useFakeTimers());
  afterEach(() => void vi.useRealTimers());
}

export async function advance(ms: number): Promise<void> {
  await vi.advanceTimersByTimeAsync(ms);
}

export function hang(): Promise<never> {
  return new Promise(() => {});
}

/** Creates a stopped bridge from `queue://in` at one broker to `queue://out` at another. */
export function aBridge(
  overrides: Partial<JmsBridgeOptions> = {},
  ends: { readonly source?: EndOptions; readonly target?: EndOptions } = {},
) {
  const [from, to] = [new MemoryBroker("from"), new MemoryBroker("to")];
  const events: BridgeEvent[] = [];
  const options: JmsBridgeOptions = {
    name: "test",
    qualityOfServiceMode: "DUPLICATES_OK",
    failureRetryInterval: 100,
    source: from.source("queue://in", ends.source),
    target: to.target("queue://out", ends.target),
    onEvent: (event) => events.push(event),
    ...overrides,
  };
  const bridge = createJmsBridge(options);
  return {
    from,
    to,
    events,
    options,
    bridge,
    produce(first: number, last: number, fields?: Partial<BridgeMessage>): void {
      for (const n of listNumbers(first, last))
        from.produce("queue://in", aNumberedMessage(n, fields));
    },
    async runFor(ms: number): Promise<void> {
      void bridge.start();
      await advance(ms);
    },
    listDelivered: () => to.browse("queue://out").map(readNumber),
    listWaiting: (queue = "queue://in") => from.browse(queue).map(readNumber),
  };
}
