// Converts between a gateway's send and the form in which a commit stores it.

import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import { mapValues } from "../../core/map-values.ts";
import { type GatewaySendOptions, gatewayFields, toProducerMessage } from "../message/outgoing.ts";
import { toStoredBody, toStoredProperty } from "./output.ts";
import type { Output } from "./store.ts";

/**
 * Keeps the options as they are, so that a later send passes the checks that the first one passed.
 *
 * @param isScheduled A delay starts again at a later send, so the time to live must do so too.
 */
export function createGatewayOutput(
  destination: Destination,
  body: string | Uint8Array,
  given: GatewaySendOptions,
  isScheduled: boolean,
): Output {
  const { properties: _properties, [gatewayFields]: fields, ...options } = given;
  const createdAt = Date.now();
  const message = toProducerMessage(destination, body, given, createdAt);
  const { properties = {}, timestamp = createdAt, expiration = 0 } = message;
  const timeToLive = isScheduled ? 0 : expiration - timestamp;
  return {
    destination: toDestinationKey(destination),
    body: toStoredBody(body),
    properties: mapValues(properties, toStoredProperty),
    options: timeToLive > 0 ? { ...options, timeToLive } : options,
    createdAt,
    gatewayFields: { ...fields, timestamp },
  };
}

/** Adds the JMS fields of a gateway's output to its send options. Leaves other outputs alone. */
export function restoreGatewayFields(
  { gatewayFields: fields, createdAt }: Output,
  options: GatewaySendOptions,
): GatewaySendOptions {
  if (!fields) return options;
  if (!options.timeToLive) return { ...options, [gatewayFields]: fields };
  // The broker counts `expiration - timestamp` from the arrival, so that must be the time left.
  const leftMs = Math.max(1, createdAt + options.timeToLive - Date.now());
  const expiration = (fields.timestamp ?? createdAt) + leftMs;
  return { ...options, [gatewayFields]: { ...fields, expiration } };
}
