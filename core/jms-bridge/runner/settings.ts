import * as z from "zod";
import { booleanSchema, integerSchema, patternSchema } from "../../config/schema/values.ts";

const modes = ["AT_MOST_ONCE", "DUPLICATES_OK", "ONCE_AND_ONLY_ONCE"] as const;
/** The longest delay that a JavaScript timer accepts. */
const maxTimerMs = 2 ** 31 - 1;
const durationRule = `must be milliseconds from 1 to ${maxTimerMs}`;
/** After this many failed sends, a message travels alone, so it cannot make others fail. */
export const maxSharedFailures = 2;
const attemptsRule = `must be -1 (no limit) or a whole number from ${maxSharedFailures + 1}`;

/** The parameters of a bridge that runs in a process. The first ten keep their Artemis names. */
export interface BridgeSettings {
  /** Part of the ids that the bridge assigns. Renaming it creates a different bridge. */
  readonly name: string;
  /**
   * The delivery guarantee. `AT_MOST_ONCE` can lose messages and `DUPLICATES_OK` can duplicate
   * them. `ONCE_AND_ONLY_ONCE` deduplicates, within the limits in docs/guides/standalone-bridge.md.
   */
  readonly qualityOfServiceMode: (typeof modes)[number];
  /** The most messages in one send to the target, from 1 to 10000. @default 1 */
  readonly maxBatchSize: number;
  /** Milliseconds that a message waits for its batch to fill. -1 is five minutes. @default -1 */
  readonly maxBatchTime: number;
  /** Milliseconds before each attempt to reconnect. -1 never reconnects. @default 5000 */
  readonly failureRetryInterval: number;
  /** Attempts to reconnect before the bridge has `failed`. -1 is no limit. @default -1 */
  readonly maxRetries: number;
  /** A JMS selector, such as `amount > 1000`. See also `unmatched`. @default every message */
  readonly selector?: string | undefined;
  /** With `clientID`, makes the subscription to a topic durable. Only AT_MOST_ONCE can omit it. */
  readonly subscriptionName?: string | undefined;
  /** The JMS client id that owns the durable subscription. */
  readonly clientID?: string | undefined;
  /** Appends the source message's id to `AMQ_BRIDGE_MSG_ID_LIST`. @default false */
  readonly addMessageIDInHeader: boolean;
  /** Failed sends after which a message is dead-lettered. -1 is no limit. @default -1 */
  readonly maxDeliveryAttempts: number;
  /** The most messages that the bridge holds. It always holds one full batch. @default 1000 */
  readonly maxInFlight: number;
  /** The bridge stops receiving while it holds this many bytes. @default 16 MiB */
  readonly maxInFlightBytes: number;
  /** The limit on connecting to one end, including look-ups. @default 30000 */
  readonly connectTimeoutMs: number;
  /** The limit on one send or acknowledgement. @default 30000 */
  readonly callTimeoutMs: number;
  /** How long a stop waits for batches in flight, and then for disconnecting. @default 10000 */
  readonly stopTimeoutMs: number;
}

export const bridgeSettingsSchema = z
  .strictObject({
    name: patternSchema(
      "must be a name of letters, digits, '.', '_' and '-', up to 100 characters",
      /^[\w.-]{1,100}$/,
    ),
    qualityOfServiceMode: z.enum(modes, `must be one of ${modes.join(", ")}`),
    maxBatchSize: integerSchema("must be a whole number from 1 to 10000", 1, 10_000).default(1),
    maxBatchTime: optionalDurationSchema().default(-1),
    failureRetryInterval: optionalDurationSchema().default(5_000),
    maxRetries: integerSchema("must be -1 (no limit) or a whole number from 0", -1).default(-1),
    selector: optionalTextSchema(),
    subscriptionName: optionalTextSchema(),
    clientID: optionalTextSchema(),
    addMessageIDInHeader: booleanSchema().default(false),
    maxDeliveryAttempts: integerSchema(attemptsRule, -1)
      .refine((count) => count === -1 || count > maxSharedFailures, attemptsRule)
      .default(-1),
    maxInFlight: integerSchema("must be a whole number from 1 to 10000", 1, 10_000).default(1_000),
    maxInFlightBytes: integerSchema("must be a number of bytes from 1", 1).default(16 * 2 ** 20),
    connectTimeoutMs: integerSchema(durationRule, 1, maxTimerMs).default(30_000),
    callTimeoutMs: integerSchema(durationRule, 1, maxTimerMs).default(30_000),
    stopTimeoutMs: integerSchema(durationRule, 1, maxTimerMs).default(10_000),
  })
  .refine(({ failureRetryInterval, maxRetries }) => failureRetryInterval > 0 || maxRetries <= 0, {
    path: ["maxRetries"],
    error: "must be -1 or 0, because a `failureRetryInterval` of -1 never retries",
  });

export function getMaxInFlight({ maxInFlight, maxBatchSize }: BridgeSettings): number {
  return Math.max(maxInFlight, maxBatchSize);
}

function optionalDurationSchema() {
  const rule = `${durationRule}, or -1`;
  return integerSchema(rule, -1, maxTimerMs).refine((ms) => ms !== 0, rule);
}

/** As in JMS, null and empty text mean that the value is not set. */
function optionalTextSchema() {
  return z
    .string("must be text")
    .nullish()
    .transform((text) => text?.trim() || undefined);
}
