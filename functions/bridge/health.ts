import type { Context } from "aws-lambda";
import type { Environment } from "../../aws/clients/setup.ts";
import { sha256 } from "../../aws/crypto/keys.ts";
import {
  checkBridgeConstruct,
  checkSourceForBroker,
  readConstructFaults,
} from "../../core/broker/health/bridge.ts";
import { describeError } from "../../core/broker/health/faults.ts";
import {
  listIncompleteChecks,
  watchSubscriptions,
} from "../../core/broker/health/subscriptions.ts";
import type { WatchedSource } from "../../core/config/watched-sources.ts";
import type { BridgeSubscription } from "../../core/config/watched-subscriptions.ts";
import { type Addresses, getBrokerAddresses } from "../../core/destination/addresses.ts";
import { brokerId } from "../../core/ids.ts";
import type { BridgeStatus } from "../../core/jms-bridge/management/commands.ts";
import { type BridgeEnvironment, readBridgeEnvironment } from "../environment/bridge.ts";
import { FaultMonitor } from "../health/monitor.ts";
import { createFaultLog, createWatchPorts, ignore, withMonitor } from "../health/wiring.ts";
import { createFaultGauge, createHealthObserver } from "../telemetry/health.ts";
import type { Handler } from "../wiring/lazy.ts";
import { checkAliasEvent } from "./commands-alias.ts";
import { createBridgeSinks } from "./wiring.ts";

/** A bridge's queue hides a received message for this many function timeouts. */
const visibilityTimeoutFactor = 6;

/** The event with which a schedule asks a bridge to check its source. */
interface BridgeTick {
  readonly tick: true;
  /** In seconds. */
  readonly batchWindow: number;
}

/**
 * Creates a bridge's handler, and adds the recording of its faults and the scheduled check. A
 * broker's bridge uses the broker's state table. A `JmsBridge` construct has a table for its faults.
 */
export async function createMonitoredBridge<H extends Handler>(
  env: Environment,
  create: (environment: BridgeEnvironment, monitor: FaultMonitor) => Promise<H>,
): Promise<H> {
  const environment = readBridgeEnvironment(env);
  const { setup, bridge, functionName, timeoutSeconds, auditTable } = environment;
  const own = findBrokerAddresses(environment);
  const table = own?.stateTable ?? env.SPANMQ_FAULT_TABLE;
  const location = { region: setup.region, table: table ?? "", auditTable };
  const redeliveryMs = visibilityTimeoutFactor * timeoutSeconds * 1_000;
  const monitor = new FaultMonitor(
    { label: `bridge ${bridge.name}`, name: functionName, redeliveryMs },
    table === undefined ? { report: ignore, clear: ignore } : createFaultLog(setup, location, own),
  );
  const handler = await monitor.watch<never, unknown>(() =>
    create(withMonitor(environment, monitor), monitor),
  );
  if (table === undefined) return handler as H;
  const ports = createWatchPorts(setup, location);
  const { ends, broker } = environment;
  const dimensions =
    ends && broker ? { network: ends.network, broker: broker.id } : { function: functionName };
  const observe = createHealthObserver(
    createBridgeSinks(environment),
    createFaultGauge(dimensions, env.SPANMQ_HEALTH_ALARM === "true"),
  );

  async function check({ batchWindow }: BridgeTick): Promise<void> {
    const source = describeSource(environment, batchWindow);
    if (own) return observe(await checkSourceForBroker(ports, bridge.name, source, Date.now()));
    await watchSubscriptions(ports, listSubscriptions(environment), Date.now());
    const faults = await checkBridgeConstruct(ports, bridge.name, source, Date.now()).catch(
      (error) => [
        { what: "cannot check its health", resource: functionName, error: describeError(error) },
      ],
    );
    observe(faults);
  }

  const monitored = async (event: object, context: Context): Promise<unknown> => {
    checkAliasEvent(event, context);
    if ("tick" in event) return check(event as BridgeTick);
    const result = await handler(event as never, context);
    if (own || !("command" in event)) return result;
    const status = result as BridgeStatus;
    const faults = await readConstructFaults(ports.stateStore, table, status, Date.now());
    // If the state table cannot be read, `faults` already reports that.
    const notices = await listIncompleteChecks(
      ports.stateStore,
      listSubscriptions(environment),
      Date.now(),
    ).catch(() => []);
    return { ...status, faults, ...(notices.length > 0 && { notices }) };
  };
  return monitored as unknown as H;
}

function findBrokerAddresses({
  broker,
  ends,
  undeliveredArn,
}: BridgeEnvironment): Addresses | undefined {
  if (!broker || !ends) return undefined;
  const [, , , region = "", account = ""] = undeliveredArn.split(":");
  return getBrokerAddresses(ends.network, { id: brokerId(broker.id), region, account }, sha256);
}

function describeSource(
  { bridge, functionName, source: { queueArn } }: BridgeEnvironment,
  batchWindow: number,
): WatchedSource | undefined {
  if (bridge.removed) return undefined;
  const common = { functionName, bridge: bridge.name };
  if (queueArn === undefined) return { ...common, name: functionName, duty: "poll", waitMs: 0 };
  return { ...common, name: queueArn.split(":")[5] ?? "", queueArn, waitMs: 1_000 * batchWindow };
}

function listSubscriptions({ bridge, source }: BridgeEnvironment): BridgeSubscription[] {
  const { topicArn, queueArn } = source;
  if (bridge.removed || topicArn === undefined || queueArn === undefined) return [];
  return [{ topicArn, queueArn, bridge: bridge.name }];
}
