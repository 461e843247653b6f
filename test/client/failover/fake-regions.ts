import type { ConnectionContext } from "../../../client/broker/context.ts";
import { connectWithFailover } from "../../../client/failover/connect.ts";
import type { BrokerMove, FailoverError, FailoverOptions } from "../../../client/index.ts";
import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import type { ConnectionState } from "../../../core/presence/presence.ts";
import { advance, FakeBroker } from "../fake-broker.ts";
import { withDirectRoute } from "../transport/direct-network.ts";

export const serverError = Object.assign(new Error("unavailable"), { $fault: "server" });

/** A fake broker that applies announcements at once, and can fail in whole or in part. */
class FakeRegion extends FakeBroker {
  isDown = false;
  isControlRunning = true;
  settings: Partial<BrokerConfig> = {};
  /** The consumers whose subscriptions another connection has taken. */
  refused: { consumer: string; why: string }[] = [];
  /** Receives the direct sends to the queue `jobs`. */
  directTarget: FakeBroker | undefined;
  createStandby: (onProblem: (problem: Error) => void) => Partial<ConnectionContext> = () => ({});
  override beforeCall: FakeBroker["beforeCall"] = () => this.#throwIfDown();

  openContext(onProblem: (problem: Error) => void): ConnectionContext {
    this.#throwIfDown();
    const read = async (kind: string, _scope: string, id: string) => {
      this.#throwIfDown();
      const value = kind === "connection" && this.isControlRunning && this.findState(id);
      return value ? { value: { ...value, refused: this.refused } } : undefined;
    };
    const config = { ...this.context.config, ...this.settings };
    const standby = this.createStandby(onProblem);
    const context = {
      ...this.context,
      config,
      stateStore: { ...this.context.stateStore, read } as never,
      ...standby,
      onProblem,
    };
    return this.directTarget ? withDirectRoute(context, this.directTarget) : context;
  }

  findState(id: string): ConnectionState | undefined {
    return this.events
      .flatMap((event) => (event.event === "connection" ? [event.state] : []))
      .findLast(({ connection }) => connection === id);
  }

  #throwIfDown(): void {
    if (this.isDown) throw serverError;
  }
}

/** Three fake regions, and what their failover connections report. */
export function createRegions() {
  const regions = { a: new FakeRegion(), b: new FakeRegion(), c: new FakeRegion() };
  const problems: FailoverError[] = [];
  const moves: BrokerMove[] = [];

  function connect(options: Partial<FailoverOptions> = {}) {
    return connectWithFailover(
      {
        network: "test",
        brokers: Object.keys(regions).map((broker) => ({ broker })),
        clientID: "app",
        onProblem: (problem) => problems.push(problem as FailoverError),
        onMove: (move) => moves.push(move),
        ...options,
      },
      async ({ broker, clientID }, id, onProblem) => ({
        ...regions[broker as keyof typeof regions].openContext(onProblem),
        id,
        clientID,
      }),
    );
  }

  function listReports(code: FailoverError["code"]): FailoverError[] {
    return problems.filter((problem) => problem.code === code);
  }

  return { ...regions, problems, moves, connect, listReports };
}

/** Advances the fake clock until the promise settles. */
export async function settle<T>(promise: Promise<T>): Promise<T> {
  let isSettled = false;
  void Promise.allSettled([promise]).then(() => {
    isSettled = true;
  });
  while (!isSettled) await advance(50);
  return promise;
}
