import { describeFailure } from "../../core/error-text.ts";
import { createWarning } from "../warning.ts";
import type { Broker } from "./broker.ts";

/** Failures are gathered for this long, because a producer can cause thousands in a second. */
const reportDelayMs = 1_000;

/** Counts and logs one connection's failed sends that no call of the client is waiting for. */
export class DroppedSends {
  readonly #broker: Broker;
  readonly #clientID: string;
  #unreported: { count: number; readonly reason: unknown; timer: NodeJS.Timeout } | undefined;

  constructor(broker: Broker, clientID: string) {
    this.#broker = broker;
    this.#clientID = clientID;
  }

  add(reason: unknown): void {
    this.#broker.counters.droppedCount += 1;
    this.#unreported ??= { count: 0, reason, timer: setTimeout(() => this.flush(), reportDelayMs) };
    this.#unreported.count += 1;
  }

  /** Logs the sends that have not been logged yet. */
  flush(): void {
    if (!this.#unreported) return;
    const { count, reason, timer } = this.#unreported;
    this.#unreported = undefined;
    clearTimeout(timer);
    const sends = count === 1 ? "1 send" : `${count} sends`;
    const text = `dropped ${sends} of client ${this.#clientID}, the first because ${describeFailure(reason)}`;
    this.#broker.context.onProblem(createWarning("SENDS_DROPPED", text));
  }
}
