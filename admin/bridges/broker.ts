import { findBroker } from "../../client/shared/broker-lookup.ts";
import { requireOptions, SpanMqError } from "../../client/shared/errors.ts";
import type { BrokerOptions } from "../../client/shared/options.ts";
import { getBridgeRoleName } from "../../core/config/validation/bridges.ts";
import type { BridgeStatus } from "../../core/jms-bridge/management/commands.ts";
import { type BridgeControl, createBridgeControl } from "./control.ts";

/** The JMS bridges that a broker ran when you connected. A bridge runs at its source's broker. */
export interface BrokerBridges {
  readonly names: readonly string[];
  /** Reads the status of every bridge. */
  list(): Promise<readonly BridgeStatus[]>;
  /** @throws SpanMqError `BRIDGE_NOT_FOUND` if the broker does not run this bridge. */
  get(name: string): BridgeControl;
}

/**
 * Manages the bridges of the network file that one broker runs. There is nothing to close.
 *
 * @throws SpanMqError `BROKER_NOT_FOUND` if the broker is not deployed in the region.
 * @example
 * const bridges = await connectBridges({ network: "orders", broker: "us", region: "us-east-1" });
 * await bridges.get("archive").stop();
 */
export async function connectBridges(options: BrokerOptions): Promise<BrokerBridges> {
  requireOptions("connectBridges", options);
  const { setup, slice: config } = await findBroker(options);
  const { network, broker, jmsBridges = [] } = config;
  const names = jmsBridges.filter(({ owner }) => owner === broker).map(({ name }) => name);
  // A bridge's function has the same name as its role.
  const controls = new Map(
    names.map((name) => [
      name,
      createBridgeControl(setup, getBridgeRoleName(network, broker, name)),
    ]),
  );

  function get(name: string): BridgeControl {
    const control = controls.get(name);
    if (control) return control;
    const owner = jmsBridges.find((bridge) => bridge.name === name)?.owner;
    const hint = owner
      ? `connect to broker ${owner}, which runs it`
      : `it runs ${names.join(", ") || "none"}`;
    throw new SpanMqError(`broker ${broker} runs no bridge ${name}: ${hint}`, {
      code: "BRIDGE_NOT_FOUND",
    });
  }

  return { names, get, list: () => Promise.all(names.map((name) => get(name).status())) };
}
