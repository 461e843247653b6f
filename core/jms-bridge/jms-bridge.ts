import type { QualityOfService } from "../delivery/quality-of-service.ts";
import type { Destination } from "../destination/destination.ts";
import type { BridgeRoute } from "./echo.ts";

/** A JMS bridge moves messages from one source to one target. Keys follow the Artemis manual. */
export interface JmsBridge {
  /**
   * Part of its deduplication keys and generated message ids. Renaming creates a different bridge.
   */
  readonly name: string;
  readonly qualityOfServiceMode: QualityOfService;
  /** Appends the source message id to the id list properties. */
  readonly addMessageIDInHeader: boolean;
  /** Milliseconds between checks of an unavailable target. */
  readonly failureRetryInterval: number;
  /** The destination that consumers see on bridged messages. */
  readonly target: Destination;
  /** Without it, the bridge does not detect loops. */
  readonly route?: BridgeRoute | undefined;
}
