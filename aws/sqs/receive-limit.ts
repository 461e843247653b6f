import { GetQueueAttributesCommand, type SQSClient } from "@aws-sdk/client-sqs";
import * as z from "zod";

/** SQS returns `maxReceiveCount` as a number or a string, depending on how it was set. */
const redrivePolicySchema = z.object({ maxReceiveCount: z.coerce.number() });

/** Returns the `maxReceiveCount` of a queue's redrive policy, if it has one. */
export async function readReceiveLimit(sqs: SQSClient, url: string): Promise<number | undefined> {
  const { Attributes = {} } = await sqs.send(
    new GetQueueAttributesCommand({ QueueUrl: url, AttributeNames: ["RedrivePolicy"] }),
  );
  return parseReceiveLimit(Attributes.RedrivePolicy);
}

export function parseReceiveLimit(policy: string | undefined): number | undefined {
  return policy
    ? redrivePolicySchema.safeParse(JSON.parse(policy)).data?.maxReceiveCount
    : undefined;
}
