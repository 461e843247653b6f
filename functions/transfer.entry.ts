import type { Context } from "aws-lambda";
import type { Environment } from "../aws/shared/setup.ts";
import { createBridgeSinks, createTransferPorts } from "./bridge/wiring.ts";
import { readBridgeEnvironment } from "./environment/bridge.ts";
import { createLazy } from "./shared/lazy.ts";
import { createTransferObserver } from "./telemetry/bridge.ts";
import { createTransferHandler } from "./transfer.ts";

/**
 * Connects the transfer handler, which runs one JMS bridge, to the AWS adapters. The local runtime
 * also calls this function.
 */
export async function create(env: Environment) {
  const environment = readBridgeEnvironment(env);
  const sinks = createBridgeSinks(environment);
  const ports = await createTransferPorts(environment, sinks);
  return createTransferHandler(ports, createTransferObserver(sinks), Date.now);
}

const getHandler = createLazy(() => create(process.env));

export async function handler(event: never, context: Context) {
  return (await getHandler())(event, context);
}
