import { sha256 } from "../../aws/crypto/keys.ts";
import { failureCauseProperty } from "../../core/message/dead-letter.ts";
import { getIdBeforeRedrives } from "../../core/message/redrive.ts";
import type { ReceivedMessage } from "../consumer/message.ts";
import { invalidArgument } from "../shared/errors.ts";

export interface Identity {
  /** The key of the commit's row. It is stored, so its formula must not change. */
  readonly key: string;
  readonly scope: string;
  readonly messageId: string;
}

/** Returns the identity that a message shares with its duplicates, redrives and replays. */
export function identify(message: ReceivedMessage, givenScope: string | undefined): Identity {
  if (Array.isArray(message))
    throw invalidArgument("transactional handles one message: use consume, not consumeBatch");
  if (!message?.id || !message.destination)
    throw invalidArgument("transactional needs a message from a consumer or from event.consume");
  if (givenScope === undefined && !message.destination.startsWith("queue:"))
    throw invalidArgument(
      `message ${message.id} is from ${message.destination}, which is not a queue: ` +
        'give transactional a scope that names this handler, such as "billing"',
    );
  const scope = givenScope ?? message.destination;
  const messageId = getIdBeforeRedrives(message.id);
  const parts = [scope, messageId, getDeadLetterId(message) ?? ""];
  return { key: `tx|${sha256(JSON.stringify(parts))}`, scope, messageId };
}

/** A dead-letter queue's consumer handles each failure of a message. A redrive has no cause. */
function getDeadLetterId({ deadLetterId, properties }: ReceivedMessage): string | undefined {
  return deadLetterId && failureCauseProperty in properties ? deadLetterId : undefined;
}
