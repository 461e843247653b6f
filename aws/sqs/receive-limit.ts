import { GetQueueAttributesCommand, type SQSClient } from "@aws-sdk/client-sqs";
import * as z from "zod";
import { onFirstUse } from "../../core/on-first-use.ts";

/** SQS returns `maxReceiveCount` as a number or a string, depending on how it was set. */
const redrivePolicySchema = onFirstUse(() =>
  z.object({
    maxReceiveCount: z.coerce.number(),
    deadLetterTargetArn: z.string().optional(),
  }),
);
type RedrivePolicy = z.output<ReturnType<typeof redrivePolicySchema>>;

/** Returns the `maxReceiveCount` of a queue's redrive policy, if it has one. */
export async function readReceiveLimit(sqs: SQSClient, url: string): Promise<number | undefined> {
  return (await readRedrivePolicy(sqs, url))?.maxReceiveCount;
}

export async function readRedrivePolicy(
  sqs: SQSClient,
  url: string,
): Promise<RedrivePolicy | undefined> {
  const { Attributes = {} } = await sqs.send(
    new GetQueueAttributesCommand({ QueueUrl: url, AttributeNames: ["RedrivePolicy"] }),
  );
  return parseRedrivePolicy(Attributes.RedrivePolicy);
}

export function parseReceiveLimit(policy: string | undefined): number | undefined {
  return parseRedrivePolicy(policy)?.maxReceiveCount;
}

function parseRedrivePolicy(policy: string | undefined): RedrivePolicy | undefined {
  return policy ? redrivePolicySchema().safeParse(JSON.parse(policy)).data : undefined;
}
