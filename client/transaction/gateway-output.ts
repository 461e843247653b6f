// Converts between a gateway's send and the form in which a commit stores it.

import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import { mapValues } from "../../core/map-values.ts";
import {
  type GatewayFields,
  type GatewaySendOptions,
  gatewayFields,
  toProducerMessage,
} from "../message/outgoing.ts";
import { withElapsed } from "../producer/schedule.ts";
import { toSendOptions, toStoredBody, toStoredProperty } from "./output.ts";
import type { Output } from "./store.ts";

/** Keeps the options as they are, so that a later send passes the checks that the first one passed. */
export function createGatewayOutput(
  destination: Destination,
  body: string | Uint8Array,
  given: GatewaySendOptions,
): Output {
  const { properties: _properties, [gatewayFields]: fields, ...options } = given;
  const createdAt = Date.now();
  const message = toProducerMessage(destination, body, given, createdAt);
  const { properties = {}, timestamp = createdAt } = message;
  return {
    destination: toDestinationKey(destination),
    body: toStoredBody(body),
    properties: mapValues(properties, toStoredProperty),
    options,
    createdAt,
    gatewayFields: { ...fields, timestamp },
  };
}

/** Returns the options of a later send. Its delay and time to live count from the commit. */
export function toGatewaySendOptions(output: Output, fields: GatewayFields): GatewaySendOptions {
  const options = withElapsed(toSendOptions(output), Date.now() - output.createdAt);
  return { ...options, [gatewayFields]: fields };
}
