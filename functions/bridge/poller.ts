import type { SQSEvent } from "aws-lambda";
import { createPollLease } from "../../aws/bridge/lease.ts";
import { createDynamoClients } from "../../aws/clients/clients.ts";
import { createBatchingDynamoAudit } from "../../aws/dynamodb/audit.ts";
import { nodeHost } from "../../bridge/create.ts";
import {
  type PollerPorts,
  pollSource,
  waitForPollEnd,
} from "../../core/jms-bridge/management/poller.ts";
import type { SourceProvider, TargetProvider } from "../../core/jms-bridge/runner/provider.ts";
import {
  type BridgeSettings,
  bridgeSettingsSchema,
} from "../../core/jms-bridge/runner/settings.ts";
import type { BridgeEnvironment } from "../environment/bridge.ts";
import { handleCommand, observeFailures } from "../handlers/transfer.ts";
import type { FaultMonitor } from "../health/monitor.ts";
import { explainStrandedMessages } from "../health/retries.ts";
import { createTransferObserver } from "../telemetry/bridge.ts";
import { createPollObserver } from "../telemetry/poller.ts";
import type { Handler } from "../wiring/lazy.ts";
import { createAwsTarget, createDeadLetterTarget, createUnmatchedTarget } from "./aws-ends.ts";
import { pollRequest, selectParkedRetries } from "./earlier-source.ts";
import { type CommonPorts, createBridgeSinks, createCommonPorts } from "./wiring.ts";

interface PolledEnds {
  readonly source: SourceProvider;
  /** Undefined if the target is on AWS. */
  readonly target: TargetProvider | undefined;
}

/**
 * Creates the handler of a bridge that polls its source. A schedule invokes it every minute,
 * and so does the retry queue after a start or resume. Any other event is from the admin API.
 *
 * @param getParkedHandler Returns the handler that delivers what the bridge parked before it polled.
 */
export async function createPollerHandler(
  environment: BridgeEnvironment,
  { source, target }: PolledEnds,
  shutdown: AbortSignal | undefined,
  monitor: FaultMonitor,
  getParkedHandler: () => Promise<Handler>,
): Promise<Handler> {
  const { setup, bridge, auditTable: table, polling } = environment;
  const sinks = createBridgeSinks(environment);
  const observer = createTransferObserver(sinks);
  const { onEvent, onCounts, onPolled } = createPollObserver(sinks, bridge.name);
  const common = await createCommonPorts(environment, sinks);
  const dynamo = createDynamoClients(setup)(setup.region);
  const periodMs = 1_000 * (polling?.pollSeconds ?? 60);
  const ports: PollerPorts = {
    host: nodeHost,
    ends: {
      source,
      target: target ?? createAwsTarget(environment, common),
      deadLetters: createDeadLetterTarget(environment, common),
      unmatched: createUnmatchedTarget(environment, common),
      store: createBatchingDynamoAudit({ dynamo, table }),
      routeStore: common.routeStore,
      sharedTargetId: bridge.route?.sharedTargetId,
      keepsOrigin: bridge.route?.keepsOrigin,
      coveredMarks: environment.coveredMarks,
    },
    settings: toRunnerSettings(environment, source, periodMs),
    store: observeFailures(common, observer),
    lease: createPollLease(dynamo, table, bridge.name),
    onEvent: explainStrandedMessages(onEvent, monitor, source.address),
    onCounts,
  };

  return async (event: object, context) => {
    if (!("poll" in event || "Records" in event))
      return handleCommand(toManagementPorts(common, ports), observer, Date.now, event);
    if ("Records" in event) {
      const Records = await selectParkedRetries(environment, common, event as SQSEvent);
      if (Records.length > 0) return (await getParkedHandler())({ Records } as never, context);
    }
    if (bridge.removed) return undefined;
    await pollSource(ports, {
      endsAt: Date.now() + periodMs,
      killedAt: Date.now() + context.getRemainingTimeInMillis(),
      isCancelled: () => shutdown?.aborted ?? false,
    });
    onPolled((await ports.store.read()).state);
    return undefined;
  };
}

function toManagementPorts(common: CommonPorts, poller: PollerPorts): CommonPorts {
  return {
    ...common,
    store: { ...common.store, waitForReaders: () => waitForPollEnd(poller) },
    // A provider cannot count the messages of its source.
    queueInfo: {
      ...common.queueInfo,
      countWaiting: async () => (common.bridge.removed ? 0 : null),
    },
    retryQueue: {
      // The schedule already does the job of the delayed request.
      async send(_request, delaySeconds) {
        if (delaySeconds === 0) await common.retryQueue.send(pollRequest, 0);
      },
    },
  };
}

function toRunnerSettings(
  { bridge, polling, functionName }: BridgeEnvironment,
  source: SourceProvider,
  periodMs: number,
): BridgeSettings {
  const {
    maxBatchSize,
    maxBatchTime = -1,
    clientID = functionName,
    subscriptionName = bridge.name,
  } = polling ?? {};
  // An incomplete batch returns to the source when the period ends, so it must be sent well before.
  const batchLimitMs = periodMs / 5;
  return bridgeSettingsSchema.parse({
    name: bridge.name,
    qualityOfServiceMode: bridge.qualityOfServiceMode,
    addMessageIDInHeader: bridge.addMessageIDInHeader,
    failureRetryInterval: bridge.failureRetryInterval,
    maxRetries: bridge.maxRetries,
    selector: bridge.selector,
    maxBatchSize,
    maxBatchTime: maxBatchTime === -1 ? batchLimitMs : Math.min(maxBatchTime, batchLimitMs),
    ...(source.kind === "topic" && { clientID, subscriptionName }),
    // Few enough to finish within the time that a stop allows.
    maxInFlight: 200,
    connectTimeoutMs: 10_000,
  });
}
