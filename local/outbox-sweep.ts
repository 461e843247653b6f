import { TaskSet } from "../client/async/tasks.ts";
import { connect } from "../client/connect.ts";
import { type Outbox, openOutbox } from "../client/transaction/outbox.ts";
import { sweep } from "../client/transaction/sweep.ts";
import type { Network } from "../core/config/network.ts";
import { escapeLine } from "../core/escape-text.ts";
import type { Runtime } from "./runtime.ts";

interface LocalSweepOptions {
  readonly network: Network;
  readonly runtime: Pick<Runtime, "environmentFor">;
  readonly table: string;
  /** The regions whose table it sweeps. */
  readonly regions: readonly string[];
  /** False if only `sweepNow` sweeps. */
  readonly isScheduled: boolean;
  /** Whether a drill has stopped a region's functions. */
  readonly isDown: (region: string) => boolean;
  /** Receives one line for each problem. */
  readonly print: (line: string) => void;
}

interface LocalSweep {
  /** Never rejects. */
  sweepNow(broker: string): Promise<void>;
  stop(): Promise<void>;
}

const intervalMs = 60_000;

/** Sends a table's overdue outputs at each broker, as the CDK's `OutboxSweep` does. */
export function startOutboxSweep(options: LocalSweepOptions): LocalSweep {
  const { network, runtime, table, regions, isScheduled, isDown, print } = options;
  const stopping = new AbortController();
  const tasks = new TaskSet();

  async function sweepAt(broker: string, onProblem: (problem: Error) => void): Promise<void> {
    const region = network.brokers.find(({ id }) => id === broker)?.region ?? "";
    if (!regions.includes(region) || isDown(region)) return;
    const env = runtime.environmentFor(region);
    const { signal } = stopping;
    const connection = await connect({ network: network.network, broker, env, onProblem });
    const outbox = limitToBroker(openOutbox(connection, table), broker);
    await sweep(outbox, { signal }).finally(() => connection.close());
  }

  function sweepNow(broker: string): Promise<void> {
    function onProblem({ message }: Error): void {
      if (!stopping.signal.aborted) print(`outbox sweep at ${broker}: ${escapeLine(message)}`);
    }
    return tasks.run(() => sweepAt(broker, onProblem).catch(onProblem), broker);
  }

  const sweepAll = (): void => {
    for (const { id } of network.brokers) void sweepNow(id);
  };
  const timer = isScheduled ? setInterval(sweepAll, intervalMs).unref() : undefined;
  return {
    sweepNow,
    stop() {
      clearInterval(timer);
      stopping.abort();
      return tasks.drain();
    },
  };
}

/** The brokers of a region share the table, so another broker's commit is not a problem here. */
function limitToBroker(outbox: Outbox, broker: string): Outbox {
  const { store } = outbox;
  async function read(key: string): ReturnType<typeof store.read> {
    const commit = await store.read(key);
    return commit?.pending?.broker === broker ? commit : undefined;
  }
  return { ...outbox, store: { ...store, read } };
}
