import { type Destination, toDestination } from "../../core/destination/destination.ts";
import { compileFilter } from "../../core/destination/filter.ts";
import type { StateStore } from "../../core/model/state-store.ts";
import { sleep } from "../async/waiting.ts";
import { SpanMqError } from "../errors/errors.ts";
import { Refresher } from "./refresher.ts";

/** With a long poll of 20 seconds, a consumer stops within the documented 90 seconds. */
const maxPauseAgeMs = 60_000;
/** Longer than the default, so that a slow read does not let a new consumer ignore a pause. */
const readTimeoutMs = 5_000;
const resumeCheckMs = 2_000;

/** Tells the poller of one SQS queue whether an operator has paused it. Never rejects. */
export interface PauseGate {
  isPaused(): Promise<boolean>;
  /** Returns whether it had to wait. */
  waitWhilePaused(signal: AbortSignal): Promise<boolean>;
}

/** The queues that operators have paused at a broker. Only queue consumers read this list. */
export class QueuePauses {
  readonly #refresher: Refresher<readonly { readonly id: string }[]>;
  #paused: readonly Destination[] = [];

  constructor(
    broker: string,
    stateStore: Pick<StateStore, "list">,
    onProblem: (problem: Error) => void,
  ) {
    const text =
      `could not read the paused queues of broker ${broker}, so this connection may miss a ` +
      "pause or a resume. It keeps trying";
    this.#refresher = new Refresher(
      {
        read: () => stateStore.list("pause", ""),
        apply: (rows) => {
          this.#paused = rows.map(({ id }) => toDestination(id));
        },
        onFailure: (cause) =>
          onProblem(new SpanMqError(text, { code: "STORE_UNAVAILABLE", cause })),
        timeoutMs: readTimeoutMs,
      },
      Number.NEGATIVE_INFINITY,
    );
  }

  /**
   * Returns the gate for one SQS queue, or nothing if it gets only topic messages. A pause of any
   * part stops the whole SQS queue, because returning only that part's messages would count as
   * receives, and reorder them.
   *
   * @param parts The names and patterns whose messages arrive in the SQS queue.
   */
  createGate(parts: readonly Destination[]): PauseGate | undefined {
    const filters = parts.filter(({ kind }) => kind === "queue").map(compileFilter);
    if (filters.length === 0) return undefined;
    const isPaused = async (): Promise<boolean> => {
      await this.#refresher.refresh(maxPauseAgeMs);
      return this.#paused.some((queue) => filters.some((matches) => matches(queue)));
    };
    return {
      isPaused,
      async waitWhilePaused(signal) {
        let hasWaited = false;
        while (!signal.aborted && (await isPaused())) {
          hasWaited = true;
          await sleep(resumeCheckMs, signal);
        }
        return hasWaited;
      },
    };
  }
}
