export interface MoveDurableRequest {
  /** The broker that the subscriber has left. */
  readonly from: string;
  /** The broker at which it has subscribed, with the same topic and selector. */
  readonly to: string;
  readonly clientID: string;
  readonly subscriptionName: string;
  /** How long to wait for messages that were on their way to the source. @default 60000 */
  readonly settleMs?: number | undefined;
  /** Stops after the current batch, and rejects. A second call continues the move. */
  readonly signal?: AbortSignal | undefined;
  readonly onProgress?: (progress: MoveDurableResult) => void;
}

export interface MoveDurableResult {
  readonly moved: number;
}
