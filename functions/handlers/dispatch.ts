import middy from "@middy/core";
import type { Context, SQSBatchResponse, SQSEvent } from "aws-lambda";
import { fromLambdaRecord } from "../../aws/lambda/event-records.ts";
import { type DrainPorts, drainQueue } from "../../core/broker/dispatch/drain/drain.ts";
import { dispatchExhausted } from "../../core/broker/dispatch/intake/exhausted.ts";
import { FeedProgress } from "../../core/broker/dispatch/intake/feed-progress.ts";
import { dispatchBatch } from "../../core/broker/dispatch/intake/intake.ts";
import { deadLetterOldRetries } from "../../core/broker/messages/retention.ts";
import type { PolledSource } from "../../core/broker/messages/source.ts";
import { retryPendingRecords } from "../../core/broker/standby/copies/markers.ts";
import type { JournalWritePorts } from "../../core/broker/standby/copies/ports.ts";
import type { WireDrainRequest } from "../../core/model/event-schema.ts";
import { fromWireDrainRequest } from "../../core/model/events.ts";
import type { ViewReader } from "../../core/model/state-store.ts";
import type { RedeliveryScheduler } from "../../core/ports/queues.ts";
import type { Observer } from "../telemetry/broker.ts";
import { backOffOnError, buildBatchResponse } from "./batch-response.ts";
import { getTimeReserveMs } from "./time-reserve.ts";

export interface DispatchHandlerPorts extends DrainPorts {
  readonly standby: JournalWritePorts;
  readonly redelivery: RedeliveryScheduler;
  /**
   * Reads views without a cache. A drain often follows a change to a view, which a cached copy
   * could miss.
   */
  readonly freshViews: ViewReader;
  /** Identifies the kind of queue that a batch came from. */
  resolveSource(queueArn: string): Promise<PolledSource>;
}

/**
 * Creates the Lambda handler of the dispatch function.
 *
 * For an SQS batch, it routes each message and returns a partial batch response. For a drain
 * request from the control function, it reroutes the messages waiting in one queue.
 */
export function createDispatchHandler(
  ports: DispatchHandlerPorts,
  observer: Observer,
  clock: () => number,
) {
  const feeds = new FeedProgress(ports, clock);
  return middy<SQSEvent | WireDrainRequest, SQSBatchResponse | undefined>().handler(
    async (event, context: Context) => {
      const hasTimeLeft = () => context.getRemainingTimeInMillis() > getTimeReserveMs(ports);
      if (!("Records" in event)) {
        const drainPorts = { ...ports, views: ports.freshViews };
        const request = fromWireDrainRequest(event);
        const drainReport = await drainQueue(drainPorts, request, clock, hasTimeLeft);
        observer.drained(drainReport);
        return undefined;
      }
      const [first] = event.Records;
      if (!first) return { batchItemFailures: [] };
      const records = event.Records.map(fromLambdaRecord);
      // A deployment starts polling a new queue before it stores the configuration that names it.
      const routing = ports.resolveSource(first.eventSourceARN).then((source) => {
        if (source.kind === "pending-copies") return retryPendingRecords(ports, records);
        if (source.kind === "exhausted")
          return dispatchExhausted(ports, source.redrive, records, clock(), hasTimeLeft);
        const batch = dispatchBatch(ports, source, records, clock(), hasTimeLeft);
        const isWatched = source.kind === "feed" || source.kind === "inbound";
        return isWatched ? feeds.watch(first.eventSourceARN, records, batch) : batch;
      });
      const routed = await backOffOnError(ports.redelivery, event, routing);
      const { eventSourceARN: arn } = first;
      const outcomes = await deadLetterOldRetries(ports.targets, arn, records, routed, clock());
      observer.dispatched(outcomes.flatMap((outcome) => outcome.unpacked ?? outcome));
      const retries = outcomes.flatMap((outcome) =>
        outcome.action === "retry" ? [{ ref: outcome.ref, seconds: outcome.delaySeconds }] : [],
      );
      return buildBatchResponse(ports.redelivery, event, retries);
    },
  );
}
