// A broker counts as down only after almost two minutes, so `why` looks for earlier evidence.

import { GetTopicAttributesCommand } from "@aws-sdk/client-sns";
import { getQueueEndpoint } from "../../aws/addresses.ts";
import { uptimeRow } from "../../core/broker/state/rows.ts";
import type { Destination } from "../../core/destination/destination.ts";
import { describeFailure } from "../../core/error-text.ts";
import { createBlocker, type FlowCause } from "../../core/explain/cause.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { withTimeout } from "../brokers/network.ts";
import { readQueue } from "../brokers/queues.ts";
import { downAdvice } from "../outages/health.ts";
import type { Depth } from "../types/status.ts";

/** A tick comes every minute, and may be a little late. */
const maxSilenceMs = 70_000;

/**
 * Returns a cause for each of a topic's services that fails or hangs. A queue needs no such check,
 * because its broker cannot be read without SQS.
 */
export async function checkTopicServices(
  broker: AdminBroker,
  destination: Destination,
  timeoutMs: number,
): Promise<FlowCause[]> {
  if (destination.kind !== "topic") return [];
  const { own } = broker.addresses;
  const at = broker.config.broker;

  async function check(service: "SNS" | "SQS", call: () => Promise<unknown>): Promise<FlowCause[]> {
    try {
      await withTimeout(call(), timeoutMs, service);
      return [];
    } catch (error) {
      // A refusal, such as "not found" or "access denied", is an answer.
      if ((error as { $fault?: string }).$fault === "client") return [];
      return [
        createBlocker(
          service === "SNS" ? "sns-unreachable" : "broker-unreachable",
          at,
          `${service} does not answer at ${at} (${describeFailure(error)}), so messages may wait there.`,
          `Check whether ${service} is down in that region, and whether this machine can reach it.`,
          ["status", "--broker", at],
        ),
      ];
    }
  }

  const causes = await Promise.all([
    check("SNS", () =>
      broker.sns.send(new GetTopicAttributesCommand({ TopicArn: own.destinationArn(destination) })),
    ),
    check("SQS", () => readQueue(broker, getQueueEndpoint(own, own.ingressQueue))),
  ]);
  return causes.flat();
}

/**
 * Returns a cause if a broker has missed a tick, and holds messages. Neither shows an outage
 * alone: a tick can be late, and a busy broker always holds some.
 *
 * @param probeTimes When each outgoing link was last probed. The uptime's row can omit a tick, so
 *   without these a missed tick does not show.
 */
export async function checkSilence(
  { stateStore, config: { broker } }: AdminBroker,
  queues: readonly { readonly depth?: Depth | undefined }[],
  probeTimes: readonly number[],
  now: number,
): Promise<FlowCause | undefined> {
  if (probeTimes.length === 0) return undefined;
  if (!queues.some(({ depth }) => depth?.waiting || depth?.inFlight)) return undefined;
  const uptime = await uptimeRow(stateStore).read();
  if (!uptime) return undefined;
  const silenceMs = now - Math.max(uptime.value.handledUpTo, ...probeTimes);
  if (silenceMs <= maxSilenceMs) return undefined;
  return createBlocker(
    "lambda-unreachable",
    broker,
    `Broker ${broker} holds messages, and has shown no sign of life for ` +
      `${Math.round(silenceMs / 1_000)} s. It may be down.`,
    `Ask again in a minute. ${downAdvice}`,
    ["status", "--broker", broker],
  );
}
