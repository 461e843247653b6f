import { sha256 } from "../../aws/crypto/keys.ts";
import { createDynamoStateStore } from "../../aws/dynamodb/state-store.ts";
import {
  type CallLimits,
  createDynamoClients,
  createSqsClients,
} from "../../aws/shared/clients.ts";
import type { AwsSetup } from "../../aws/shared/setup.ts";
import { removeFaultNote, writeFaultNote } from "../../aws/sqs/health.ts";
import { clearFault, reportFault } from "../../core/broker/health/faults.ts";
import { type Addresses, getBrokerAddresses } from "../../core/destination/addresses.ts";
import { brokerId } from "../../core/ids.ts";
import type { BridgeEnvironment } from "../environment/bridge.ts";
import type { BrokerEnvironment } from "../environment/broker.ts";
import { type FaultLog, FaultMonitor } from "./monitor.ts";

/** A report is at most three calls in a row, and the next failure repeats it. */
const reportLimits: CallLimits = { requestTimeout: 1_500, maxAttempts: 1 };

/** Returns a function's monitor, and its environment with SDK clients that the monitor watches. */
export function monitorBrokerFunction(
  environment: BrokerEnvironment,
  kind: "dispatch" | "control",
): { readonly monitor: FaultMonitor; readonly environment: BrokerEnvironment } {
  const { setup, own } = environment;
  const monitor = new FaultMonitor(
    { label: `its ${kind} function`, name: own.prefix + kind },
    createFaultLog(setup, own),
  );
  return { monitor, environment: withMonitor(environment, monitor) };
}

export function monitorBridgeFunction(environment: BridgeEnvironment): {
  readonly monitor: FaultMonitor;
  readonly environment: BridgeEnvironment;
} {
  const { bridge, functionName, timeoutSeconds } = environment;
  const monitor = new FaultMonitor(
    { label: `bridge ${bridge.name}`, name: functionName, redeliveryMs: 6_000 * timeoutSeconds },
    createBridgeFaultLog(environment),
  );
  return { monitor, environment: withMonitor(environment, monitor) };
}

function withMonitor<E extends { readonly setup: AwsSetup }>(
  environment: E,
  { observeCall }: FaultMonitor,
): E {
  return { ...environment, setup: { ...environment.setup, observeCall } };
}

/** A bridge outside a broker has no state table, so its faults are not recorded. */
function createBridgeFaultLog({
  setup,
  broker,
  ends,
  undeliveredArn,
}: BridgeEnvironment): FaultLog {
  if (!broker || !ends) return { report: ignore, clear: ignore };
  const [, , , region = "", account = ""] = undeliveredArn.split(":");
  const location = { id: brokerId(broker.id), region, account };
  return createFaultLog(setup, getBrokerAddresses(ends.network, location, sha256));
}

function createFaultLog(setup: AwsSetup, own: Addresses): FaultLog {
  const {
    stateTable: table,
    location: { region },
  } = own;
  const url = own.queueUrl(own.controlQueue);
  const dynamo = createDynamoClients(setup, reportLimits)(region);
  const sqsClients = createSqsClients(setup, reportLimits);
  const stateStore = createDynamoStateStore({ dynamo, table, now: Date.now });
  let hasNote = false;
  return {
    async report(fault) {
      const now = Date.now();
      if (await reportFault(stateStore, fault, now)) return;
      hasNote = true;
      const text = `${fault.what} on ${fault.resource}: ${fault.error}`;
      await writeFaultNote(sqsClients(region), url, { writtenAt: now, text }).catch(ignore);
    },
    async clear(id) {
      const removal = hasNote && removeFaultNote(sqsClients(region), url).catch(ignore);
      hasNote = false;
      await Promise.all([clearFault(stateStore, id), removal]);
    },
  };
}

async function ignore(): Promise<void> {}
