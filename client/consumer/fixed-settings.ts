import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { splitComposite } from "../../core/destination/composite.ts";
import { toDestination } from "../../core/destination/destination.ts";
import { findExisting, getOwnExisting } from "../../core/destination/existing.ts";
import { applyOwnershipPolicy } from "../../core/ownership/consumers.ts";
import type { ConsumerSpec } from "../../core/presence/presence.ts";
import { SpanMqError } from "../errors/errors.ts";
import { listIncludedQueues } from "../home/refusals.ts";

/**
 * The settings that decide which SQS queue a consumer reads. A running consumer keeps them, because
 * a switch of queues could reorder or strand its messages.
 */
export class FixedSettings {
  readonly #spec: ConsumerSpec;
  readonly #config: BrokerConfig;
  readonly #initial: Readonly<Record<string, string>>;
  readonly #reported = new Set<string>();

  /** @param spec The consumer as the application asked for it, without the policies. */
  constructor(spec: ConsumerSpec, config: BrokerConfig) {
    this.#spec = spec;
    this.#config = config;
    this.#initial = readFixedSettings(spec, config);
  }

  /**
   * Returns a `RESTART_NEEDED` error for the settings that have changed, once for each. A removed
   * home needs no restart, because that broker still attracts messages for the consumer.
   */
  findChange(): SpanMqError | undefined {
    const changed = Object.entries(readFixedSettings(this.#spec, this.#config))
      .filter(([key, value]) => value !== this.#initial[key] && !this.#reported.has(key))
      .filter(([key, value]) => key in this.#initial && (key !== "home" || value !== ""))
      .map(([key]) => key);
    if (changed.length === 0) return undefined;
    for (const key of changed) this.#reported.add(key);
    return new SpanMqError(
      `a deployment of broker ${this.#config.broker} changed "${changed.join('" and "')}" for ` +
        `${this.#spec.destination}. Its running consumer keeps the old setting, and may get no ` +
        "messages: restart the consumer or its gateway",
      { code: "RESTART_NEEDED" },
    );
  }
}

/** Returns the settings that a consumer would keep if it started now. */
export function readFixedSettings(
  spec: ConsumerSpec,
  config: BrokerConfig,
): Record<string, string> {
  const destination = toDestination(spec.destination);
  const homed = listIncludedQueues(config, destination);
  const queues = splitComposite(destination).filter(({ kind }) => kind === "queue");
  const settings = {
    home: homed.map(({ name, home }) => `${name} ${home}`).join(),
    arn: queues.map((queue) => findExisting(getOwnExisting(config), queue)?.arn).join(),
  };
  // A consumer at a home takes turns through a lease, and follows the ownership policies.
  if (homed.length > 0) return settings;
  const { exclusive, ownsGroups } = applyOwnershipPolicy(spec, config.destinationPolicies);
  return {
    ...settings,
    allConsumersExclusiveByDefault: String(Boolean(exclusive)),
    messageGroups: String(Boolean(ownsGroups)),
  };
}
