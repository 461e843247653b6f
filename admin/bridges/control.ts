import {
  BridgeFunctionError,
  bridgeCommandLimits,
  sendBridgeCommand,
} from "../../aws/bridge/commands.ts";
import { createLambdaClients } from "../../aws/clients/management-clients.ts";
import { PoolGroup, poolsOption } from "../../aws/clients/pool-group.ts";
import type { AwsSetup } from "../../aws/clients/setup.ts";
import {
  type AwsOptions,
  invalidArgument,
  requireOptions,
  resolveAwsSetup,
  SpanMqError,
} from "../../client/internal.ts";
import type { BridgeStatus, ManagementRequest } from "../../core/jms-bridge/management/commands.ts";

/**
 * Manages one deployed JMS bridge. Every command returns the resulting status and is safe to repeat.
 * A command rejects with `BRIDGE_NOT_FOUND` or `BRIDGE_COMMAND_FAILED`.
 */
export interface BridgeControl {
  /** Reads the bridge's state, backlog and counters, and changes nothing. */
  status(): Promise<BridgeStatus>;
  /** Starts a stopped or failed bridge. It does not end a pause. */
  start(): Promise<BridgeStatus>;
  /** Batches that are already being sent finish. No other batch is sent once this has resolved. */
  stop(): Promise<BridgeStatus>;
  /** Like `stop`, but a non-durable topic subscription keeps collecting messages. */
  pause(): Promise<BridgeStatus>;
  /** Ends a pause. A stopped bridge stays stopped. */
  resume(): Promise<BridgeStatus>;
}

/** What `connectBridgeFunction` returns. */
export interface BridgeFunctionControl extends BridgeControl {
  /** Releases the sockets, and leaves the bridge as it is. Call it after the last command. */
  close(): Promise<void>;
}

/** Locates a bridge's function. The region in an ARN overrides `region`. */
export interface BridgeFunctionOptions extends AwsOptions {
  /** The name or ARN of the bridge's Lambda function: `functionName` of the construct. */
  readonly functionName: string;
}

/**
 * Manages a bridge that the `JmsBridge` construct deployed.
 *
 * @throws SpanMqError `INVALID_ARGUMENT` without a `functionName`.
 * @example
 * const bridge = await connectBridgeFunction({ functionName: "Archive", region: "us-east-1" });
 * await bridge.pause();
 */
export async function connectBridgeFunction(
  options: BridgeFunctionOptions,
): Promise<BridgeFunctionControl> {
  requireOptions("connectBridgeFunction", options);
  const { functionName } = options;
  if (typeof functionName !== "string" || functionName === "") {
    throw invalidArgument("functionName is missing: pass that of the JmsBridge construct");
  }
  const region = functionName.startsWith("arn:") ? functionName.split(":")[3] : undefined;
  const pools = new PoolGroup();
  const setup = await resolveAwsSetup({
    ...options,
    ...(region && { region }),
    [poolsOption]: pools,
  });
  return { ...createBridgeControl(setup, functionName), close: async () => pools.close() };
}

export function createBridgeControl(setup: AwsSetup, functionName: string): BridgeControl {
  const lambda = createLambdaClients(setup, bridgeCommandLimits)(setup.region);
  const send = (command: ManagementRequest["command"]) =>
    sendBridgeCommand(lambda, functionName, { command }).catch((cause: Error) => {
      throw toInvokeError(functionName, cause);
    });
  return {
    status: () => send("status"),
    start: () => send("start"),
    stop: () => send("stop"),
    pause: () => send("pause"),
    resume: () => send("resume"),
  };
}

function toInvokeError(functionName: string, cause: Error): SpanMqError {
  if (cause instanceof BridgeFunctionError) {
    const remedy = "Try again, and check that it is the function of a SpanMQ bridge.";
    return new SpanMqError(`${cause.message}. ${remedy}`, { code: "BRIDGE_COMMAND_FAILED" });
  }
  if (cause.name === "ResourceNotFoundException") {
    return new SpanMqError(
      `no function ${functionName}: check the name and region, or deploy the bridge`,
      { code: "BRIDGE_NOT_FOUND", cause },
    );
  }
  return new SpanMqError(`could not invoke ${functionName}: ${cause.message}`, {
    code: "BRIDGE_COMMAND_FAILED",
    cause,
  });
}
