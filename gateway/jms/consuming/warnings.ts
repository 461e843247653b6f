import { type Destination, toDestinationKey } from "../../../core/destination/destination.ts";
import { isFifo } from "../../../core/destination/fifo.ts";
import { createWarning } from "../../warning.ts";
import { RecentMap } from "./recent-map.ts";
import { StallWatch } from "./stall-watch.ts";

/** Tells the operator where a consumer gets less than ActiveMQ gives it. */
export class ConsumerWarnings {
  readonly stalls: StallWatch;
  readonly #onProblem: (problem: Error) => void;
  readonly #retroactiveTopics = new RecentMap<true>();
  #hasReportedGroups = false;

  constructor(onProblem: (problem: Error) => void) {
    this.#onProblem = onProblem;
    this.stalls = new StallWatch(onProblem);
  }

  /** Called when only this gateway chooses a group's owner. SQS keeps a FIFO group together itself. */
  noteGroup(queue: Destination): void {
    if (this.#hasReportedGroups || queue.kind !== "queue" || isFifo(queue)) return;
    this.#hasReportedGroups = true;
    const text =
      `${toDestinationKey(queue)} has messages with JMSXGroupID. This gateway keeps each group with ` +
      "one of its own consumers. If a queue has consumers at several gateways, other clients or " +
      'different selectors, set "messageGroups": true in its policy';
    this.#onProblem(createWarning("BEHAVIOUR_DIFFERS", text));
  }

  /** The option has no effect on a queue. */
  noteRetroactive(topic: Destination): void {
    const key = toDestinationKey(topic);
    if (!topic.kind.endsWith("topic") || this.#retroactiveTopics.has(key)) return;
    this.#retroactiveTopics.set(key, true);
    const text =
      `a retroactive subscriber to ${key} gets no earlier messages, as on ActiveMQ without a ` +
      "subscription recovery policy: use a durable subscription if it needs them";
    this.#onProblem(createWarning("BEHAVIOUR_DIFFERS", text));
  }
}
