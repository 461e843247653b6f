import { setTimeout as pause } from "node:timers/promises";

/** One path through a network. `receive` returns the bodies that have arrived since its last call. */
export interface Route {
  send(body: string): Promise<unknown>;
  receive(): Promise<readonly string[]>;
}

export interface Traffic {
  /** Lists the bodies that have been sent so far. */
  listSent(): string[];
  /** Returns those of the bodies that have not arrived. Throws if a send or receive has failed. */
  listMissing(bodies: readonly string[]): string[];
  stopSending(): Promise<void>;
  stop(): Promise<void>;
}

const intervalMs = 500;

/** Keeps sending numbered messages over each route, and records which of them arrive. */
export function startTraffic(routes: Readonly<Record<string, Route>>): Traffic {
  const sent: string[] = [];
  const received = new Set<string>();
  const errors: unknown[] = [];
  const stopSending = repeat(errors, async () => {
    for (const [name, route] of Object.entries(routes)) {
      const body = `${name} ${sent.length}`;
      await route.send(body);
      sent.push(body);
    }
  });
  const stopReceiving = repeat(errors, async () => {
    for (const route of Object.values(routes))
      for (const body of await route.receive()) received.add(body);
  });
  return {
    listSent: () => [...sent],
    listMissing: (bodies) => {
      if (errors.length > 0) throw errors[0];
      return bodies.filter((body) => !received.has(body));
    },
    stopSending,
    stop: async () => void (await Promise.all([stopSending(), stopReceiving()])),
  };
}

/** Runs `step` until the returned function is called. */
function repeat(errors: unknown[], step: () => Promise<void>): () => Promise<void> {
  let isStopped = false;
  async function run(): Promise<void> {
    while (!isStopped) {
      await step().catch((error: unknown) => errors.push(error));
      await pause(intervalMs);
    }
  }
  const running = run();
  return () => {
    isStopped = true;
    return running;
  };
}
