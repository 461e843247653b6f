// A broker reports failing sends only after a minute, so `why` asks SNS itself.

import { GetTopicAttributesCommand } from "@aws-sdk/client-sns";
import type { Destination } from "../../core/destination/destination.ts";
import { describeFailure } from "../../core/error-text.ts";
import { createBlocker, type FlowCause } from "../../core/explain/cause.ts";
import type { AdminBroker } from "../brokers/broker.ts";
import { withTimeout } from "../brokers/network.ts";

/** Returns a cause if a topic's SNS fails or hangs. A refusal, such as "not found", is an answer. */
export async function checkSns(
  { sns, addresses, config: { broker } }: AdminBroker,
  destination: Destination,
  timeoutMs: number,
): Promise<FlowCause | undefined> {
  if (destination.kind !== "topic") return undefined;
  const TopicArn = addresses.own.destinationArn(destination);
  try {
    await withTimeout(sns.send(new GetTopicAttributesCommand({ TopicArn })), timeoutMs, "SNS");
    return undefined;
  } catch (error) {
    if ((error as { $fault?: string }).$fault === "client") return undefined;
    return createBlocker(
      "sns-unreachable",
      broker,
      `SNS does not answer at ${broker} (${describeFailure(error)}), so messages may wait there.`,
      "Check whether SNS is down in that region, and whether this machine can reach it.",
      ["status", "--broker", broker],
    );
  }
}
