import { splitComposite } from "../../core/destination/composite.ts";
import {
  type Destination,
  parseDestinationOptions,
  toDestinationKey,
} from "../../core/destination/destination.ts";
import type { DurableKey } from "../../core/destination/durable-queue.ts";
import type { ConsumerSpec } from "../../core/presence/presence.ts";
import type { ConsumeOptions, SubscribeOptions } from "../api/options.ts";
import { checkSelector } from "../api/validation.ts";
import { SpanMqError } from "../errors/errors.ts";
import type { Controlled } from "../worker/control.ts";

export type ConsumerOptions = ConsumeOptions &
  Controlled &
  SubscribeOptions<unknown, boolean | string>;

/** Applies ActiveMQ's `?consumer.exclusive=true`, unless the option is set. */
export function withExclusive(queue: string, options: ConsumeOptions | undefined): ConsumeOptions {
  const exclusive =
    options?.exclusive ?? parseDestinationOptions(queue)["consumer.exclusive"] === "true";
  return { ...options, exclusive };
}

/** Converts a consumer's options to the form in which its connection announces it. */
export function buildSpec(
  id: string,
  destination: Destination,
  options: ConsumerOptions,
  durable: DurableKey | undefined,
): ConsumerSpec {
  const { priority = 0, prefetchSize, noLocal } = options;
  const key = toDestinationKey(destination);
  if (durable && splitComposite(destination).some(({ kind }) => kind !== "topic")) {
    throw new SpanMqError(`${key} includes a queue: only topics have durable subscriptions`, {
      code: "INVALID_DESTINATION",
    });
  }
  const isShared = durable !== undefined && Boolean(options.shared);
  const selector = checkSelector(options.selector);
  return {
    id,
    destination: key,
    priority,
    ...(prefetchSize !== undefined && !isShared && { prefetchSize }),
    ...(selector !== undefined && { selector }),
    ...(noLocal && { noLocal: true }),
    ...(options.exclusive && destination.kind === "queue" && { exclusive: true }),
    ...(durable && { durable }),
    ...(isShared && { shared: true }),
  };
}
