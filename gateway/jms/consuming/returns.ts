import type { SpanMqMessage } from "../../../client/index.ts";
import type { ReaderObserver } from "./held-message.ts";
import type { Entry } from "./verdicts.ts";

/** A queue message that no reader has credit for goes back, so that other consumers can have it. */
const maxWaitMs = 5_000;
/** The gateway would only fetch it again while its group's owner is busy, so it waits longer. */
const maxOwnerWaitMs = 30_000;
/** One that no reader wants goes back sooner. Camel replaces its consumer well within this time. */
const maxUnwantedMs = 2_000;
/** It may well come back to this gateway, so it stays hidden a second longer each time. */
const maxUnwantedDelayMs = 30_000;
/** A late reply may never find a consumer, so it is checked less often. */
const maxLateReplyDelayMs = 900_000;
/** One that has been received this often has found no other consumer for about a minute. */
const stuckReceiveCount = 10;

/** What keeps a message in its prefetcher. */
export type Obstacle = "no-credit" | "busy-owner" | "unwanted";

interface ReturnOptions {
  readonly isTopic: boolean;
  giveBack(entry: Entry, delayMs: number): void;
  /** Called for the first message that keeps coming back although no reader wants it. */
  onStuck?: ((received: SpanMqMessage) => void) | undefined;
}

/** Returns the messages that have waited too long for a reader. */
export class Returns {
  readonly #options: ReturnOptions;
  #hasReportedStuck = false;

  constructor(options: ReturnOptions) {
    this.#options = options;
  }

  /** Returns false if the message goes on waiting in its prefetcher. */
  tryReturn(entry: Entry, obstacle: Obstacle, observer: ReaderObserver | undefined): boolean {
    const waitedMs = Date.now() - entry.waitingSince;
    if (obstacle === "unwanted") return waitedMs >= maxUnwantedMs && this.#pass(entry, observer);
    const limitMs = obstacle === "busy-owner" ? maxOwnerWaitMs : maxWaitMs;
    if (waitedMs < limitMs || this.#options.isTopic) return false;
    this.#options.giveBack(entry, 0);
    return true;
  }

  #pass(entry: Entry, observer: ReaderObserver | undefined): boolean {
    const { message } = entry;
    if (observer?.canPassOn(message)) {
      void observer
        .passOn(message)
        .then((isPassedOn) =>
          isPassedOn ? entry.finish(undefined) : this.#postpone(entry, maxLateReplyDelayMs),
        );
      return true;
    }
    if (observer?.reroute(message)) return false;
    this.#postpone(entry, maxUnwantedDelayMs);
    return true;
  }

  #postpone(entry: Entry, maxDelayMs: number): void {
    const { received } = entry;
    if (!this.#hasReportedStuck && received.deliveryCount >= stuckReceiveCount) {
      this.#hasReportedStuck = true;
      this.#options.onStuck?.(received);
    }
    this.#options.giveBack(entry, Math.min(received.deliveryCount * 1_000, maxDelayMs));
  }
}
