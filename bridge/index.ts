// The public API of `spanmq/bridge`.

export type {
  BridgeBody,
  BridgeMessage,
  BridgeValue,
  TargetMessage,
} from "../core/jms-bridge/runner/message.ts";
export {
  BridgeConfigurationError,
  type ConnectContext,
  type DeadLetterCause,
  type SourceConnection,
  type SourceContext,
  type SourceDelivery,
  type SourceProvider,
  type TargetConnection,
  type TargetProvider,
  type TargetResult,
} from "../core/jms-bridge/runner/provider.ts";
