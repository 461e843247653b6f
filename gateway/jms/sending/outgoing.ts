import type { GatewaySendOptions } from "../../../client/internal.ts";
import type { Destination } from "../../../core/destination/destination.ts";

/** A message that a client has sent, converted for the client library. */
export interface Outgoing {
  readonly destination: Destination;
  readonly body: string | Uint8Array;
  readonly options: GatewaySendOptions;
  /** See `estimateSendMemory`. */
  readonly memoryBytes: number;
  /** The transaction table has the message, so a sweep repeats a send whose result is unknown. */
  readonly isStored?: boolean;
}
