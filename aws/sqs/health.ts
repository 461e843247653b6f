import {
  GetQueueAttributesCommand,
  ListQueueTagsCommand,
  type SQSClient,
  TagQueueCommand,
  UntagQueueCommand,
} from "@aws-sdk/client-sqs";
import { faultNoteTag } from "../../core/destination/fault-note.ts";

const maxTagLength = 256;

/** A fault that could not be recorded in the state table. */
interface FaultNote {
  readonly writtenAt: number;
  readonly text: string;
}

/** Counts the messages that a reader has yet to finish. Throws if the queue does not exist. */
export async function countUnfinished(sqs: SQSClient, url: string): Promise<number> {
  const names = ["ApproximateNumberOfMessages", "ApproximateNumberOfMessagesNotVisible"] as const;
  const command = new GetQueueAttributesCommand({ QueueUrl: url, AttributeNames: [...names] });
  const { Attributes = {} } = await sqs.send(command);
  return names.reduce((sum, name) => sum + Number(Attributes[name] ?? 0), 0);
}

export async function writeFaultNote(sqs: SQSClient, url: string, note: FaultNote): Promise<void> {
  const value = `${note.writtenAt} ${note.text}`.replace(/[^\w .:/=+@-]/g, "");
  const Tags = { [faultNoteTag]: value.slice(0, maxTagLength) };
  await sqs.send(new TagQueueCommand({ QueueUrl: url, Tags }));
}

export async function removeFaultNote(sqs: SQSClient, url: string): Promise<void> {
  await sqs.send(new UntagQueueCommand({ QueueUrl: url, TagKeys: [faultNoteTag] }));
}

export async function readFaultNote(sqs: SQSClient, url: string): Promise<FaultNote | undefined> {
  const note = await readQueueTag(sqs, url, faultNoteTag);
  const [, writtenAt, text] = /^(\d+) (.+)$/.exec(note ?? "") ?? [];
  return text === undefined ? undefined : { writtenAt: Number(writtenAt), text };
}

export async function readQueueTag(
  sqs: SQSClient,
  url: string,
  key: string,
): Promise<string | undefined> {
  const { Tags = {} } = await sqs.send(new ListQueueTagsCommand({ QueueUrl: url }));
  return Tags[key];
}
