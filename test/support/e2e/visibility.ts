import {
  GetQueueAttributesCommand,
  ListQueuesCommand,
  SetQueueAttributesCommand,
  type SQSClient,
} from "@aws-sdk/client-sqs";

/**
 * Shortens the visibility timeout of a broker's queues, and returns a function that restores it.
 * Unlike Lambda, MiniStack kills running invocations when it updates a function. Their messages
 * would otherwise stay invisible for six minutes.
 */
export async function shortenVisibility(
  sqs: SQSClient,
  prefix: string,
): Promise<() => Promise<void>> {
  const { QueueUrls = [] } = await sqs.send(new ListQueuesCommand({ QueueNamePrefix: prefix }));
  const restores: SetQueueAttributesCommand[] = [];
  for (const QueueUrl of QueueUrls) {
    const { Attributes } = await sqs.send(
      new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ["VisibilityTimeout"] }),
    );
    // Client queues have short timeouts, and can be deleted before the restore.
    if (Number(Attributes?.VisibilityTimeout) <= 60) continue;
    restores.push(new SetQueueAttributesCommand({ QueueUrl, Attributes }));
    await sqs.send(
      new SetQueueAttributesCommand({ QueueUrl, Attributes: { VisibilityTimeout: "10" } }),
    );
  }
  return async () => {
    for (const command of restores) await sqs.send(command);
  };
}
