import { hasStandbys } from "../../core/config/standby.ts";
import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import { isPattern } from "../../core/destination/filter.ts";
import { canBeDemoted, maxPromotionAgeMs } from "../../core/standby/client/fencing.ts";
import { findDemotion } from "../../core/standby/promotion/demotion.ts";
import type { Promotion } from "../../core/standby/promotion/promotion.ts";
import { sleep } from "../async/waiting.ts";
import { SpanMqError } from "../errors/errors.ts";
import { type BrokerWatch, maxConfigAgeMs } from "../watch/broker-watch.ts";

/** Keeps consumers from handling the messages of queues that a promotion has taken away. */
export class Fence {
  readonly #watch: BrokerWatch;
  readonly #onProblem: (problem: Error) => void;
  readonly #reportedEpochs = new Map<string, number>();

  constructor(watch: BrokerWatch, onProblem: (problem: Error) => void) {
    this.#watch = watch;
    this.#onProblem = onProblem;
  }

  /** Returns the promotion that applies to a queue, as far as the connection knows. */
  find(queue: Destination): Promotion | undefined {
    const { latest } = this.#watch;
    if (!hasStandbys(latest.config)) return undefined;
    return findDemotion(latest, latest.config.broker, queue);
  }

  /** Like `find`, with current knowledge. It reports each promotion once per queue. */
  async check(queue: Destination, advice = ""): Promise<Promotion | undefined> {
    if (queue.kind !== "queue" || !hasStandbys(this.#watch.config)) return undefined;
    const isAtRisk = canBeDemoted(this.#watch.latest.config, queue);
    await this.#watch.refresh(isAtRisk ? maxPromotionAgeMs : maxConfigAgeMs);
    const promotion = this.find(queue);
    const key = promotion && toDestinationKey(queue);
    if (!key || this.#reportedEpochs.get(key) === promotion.epoch) return promotion;
    this.#reportedEpochs.set(key, promotion.epoch);
    const { from, to } = promotion;
    const text =
      `broker ${to} has taken over ${key}, so its consumers at ${from} get no messages until ` +
      `that promotion ends: run a consumer at ${to}${advice}`;
    this.#onProblem(new SpanMqError(text, { code: "DEMOTED" }));
    return promotion;
  }

  /** Waits while all of the queues are demoted. A pattern may also match other queues. */
  async waitWhileDemoted(queues: readonly Destination[], signal: AbortSignal): Promise<void> {
    while (!signal.aborted && queues.every((queue) => this.find(queue) && !isPattern(queue))) {
      const promotions = await Promise.all(queues.map((queue) => this.check(queue)));
      if (!promotions.includes(undefined)) await sleep(maxPromotionAgeMs, signal);
    }
  }
}
