/** Selects the pause that `resumeQueue` ends. */
export interface ResumeRequest {
  /** Limits the call to one broker, unless the queue has a home. @default every broker */
  readonly broker?: string | undefined;
  /** One queue, or the topic of `subscription`. A bare name is a queue. */
  readonly destination: string;
  /** For a topic: the durable subscription, as `clientID:subscriptionName`. */
  readonly subscription?: string | undefined;
}

/** Describes the pause that `pauseQueue` starts. */
export interface PauseRequest extends ResumeRequest {
  /** Up to 200 characters, which `status` shows. @default the reason of a running pause */
  readonly reason?: string | undefined;
}

/** An operator's pause of one queue or durable subscription at one broker. */
export interface QueuePause {
  readonly broker: string;
  readonly destination: string;
  /** Set if the pause is of this durable subscription of `destination`. */
  readonly subscription?: string;
  readonly reason?: string;
  /** When the pause began, in milliseconds since the epoch. */
  readonly pausedAt: number;
  /** The Lambda event source mappings that the pause disables, and that a resume enables. */
  readonly eventSources: readonly { readonly uuid: string; readonly functionName: string }[];
  readonly warnings: readonly PauseWarning[];
}

/** A consumer that a pause does not stop, or a side effect of the pause. */
export interface PauseWarning {
  /**
   * - `lambda`: an event source mapping is still enabled, or could not be read.
   * - `bridge`, `plain-consumer`: this consumer ignores pauses.
   * - `peer`: an ActiveMQ peer's consumers still receive the messages that are at ActiveMQ.
   * - `other-queues`: this consumer reads several queues through one private queue.
   * - `order`: moving a consumer can reorder this FIFO queue. Only `pauseQueue` returns it.
   */
  readonly kind: "lambda" | "bridge" | "plain-consumer" | "peer" | "other-queues" | "order";
  readonly message: string;
}
