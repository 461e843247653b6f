import type { Environment } from "../aws/clients/setup.ts";
import type { TargetProvider } from "../core/jms-bridge/runner/provider.ts";
import { type AmqpHost, createAmqpEnds, lambdaHost } from "./bridge/amqp-ends.ts";
import { createRoleSource } from "./bridge/aws-ends.ts";
import { createParkedPorts } from "./bridge/earlier-source.ts";
import { createMonitoredBridge } from "./bridge/health.ts";
import { createPollerHandler } from "./bridge/poller.ts";
import { ProviderSender } from "./bridge/provider-sender.ts";
import { createBridgeSinks, createTransferPorts } from "./bridge/wiring.ts";
import type { BridgeEnvironment } from "./environment/bridge.ts";
import { createTransferHandler } from "./handlers/transfer.ts";
import type { FaultMonitor } from "./health/monitor.ts";
import { explainBridgeRetries } from "./health/retries.ts";
import { createTransferObserver } from "./telemetry/bridge.ts";
import { createLazy, createLazyHandler, type Handler } from "./wiring/lazy.ts";

/**
 * Creates the handler of a JMS bridge that has an AMQP end or polls its source. It is separate from
 * the transfer function, so that other bridges do not load the AMQP library and the poller.
 */
export async function create(env: Environment, host: AmqpHost = lambdaHost): Promise<Handler> {
  return createMonitoredBridge(env, (environment, monitor) =>
    createHandler(environment, host, monitor),
  );
}

async function createHandler(
  environment: BridgeEnvironment,
  host: AmqpHost,
  monitor: FaultMonitor,
): Promise<Handler> {
  const { source = createRoleSource(environment), target } = createAmqpEnds(environment, host);
  if (source) {
    const parked = createLazy(() =>
      createSendingHandler(environment, target, monitor, createParkedPorts),
    );
    return createPollerHandler(environment, { source, target }, host.shutdown, monitor, parked);
  }
  if (target) return createSendingHandler(environment, target, monitor);
  throw new Error("SPANMQ_BRIDGE has no AMQP end; deploy the stack again");
}

/**
 * Lambda reads the SQS source, as for any other bridge. Only the sends to an AMQP target differ.
 *
 * @param target Undefined if the target is on AWS.
 */
async function createSendingHandler(
  environment: BridgeEnvironment,
  target: TargetProvider | undefined,
  monitor: FaultMonitor,
  createPorts: typeof createTransferPorts = createTransferPorts,
): Promise<Handler> {
  const sinks = createBridgeSinks(environment);
  const sender: ProviderSender | undefined =
    target &&
    new ProviderSender(
      target,
      environment.bridge,
      () => ports.loadSourceContext(),
      (why) => sinks.log("warn", "warning", { bridge: environment.bridge.name, why }),
    );
  const ports = await createPorts(environment, sinks, sender);
  const observer = explainBridgeRetries(createTransferObserver(sinks), monitor);
  const transfer = createTransferHandler(ports, observer, Date.now);
  if (!sender) return transfer;
  return (event, context) =>
    sender.runInvocation(context.getRemainingTimeInMillis(), () => transfer(event, context));
}

export const handler = createLazyHandler(() => create(process.env));
