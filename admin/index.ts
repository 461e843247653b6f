export { SpanMqError } from "../client/shared/errors.ts";
export type { BridgeStatus } from "../core/jms-bridge/management/commands.ts";
export type { BridgeCounters, BridgeStateName } from "../core/jms-bridge/state.ts";
export { type BrokerBridges, connectBridges } from "./bridges/broker.ts";
export {
  type BridgeControl,
  type BridgeFunctionOptions,
  connectBridgeFunction,
} from "./bridges/control.ts";
