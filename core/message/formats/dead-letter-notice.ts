import * as z from "zod";
import { onFirstUse } from "../../on-first-use.ts";
import { parseJson } from "../wire/text.ts";

/**
 * A null property that asks for a notice to `replyTo` if the message is dead-lettered. Unlike a
 * header field, a property passes through JMS bridges.
 */
export const noticeRequestProperty = "SpanMQ.failOnDeadLetter";

/** The JMSType of a notice. */
export const noticeType = "SpanMQ.DeadLetter";

const noticeSchema = /* @__PURE__ */ onFirstUse(() =>
  z.object({
    messageId: z.string(),
    destination: z.string(),
    broker: z.string(),
    reason: z.string(),
    why: z.string().optional(),
    /** The broker kept no dead letter. */
    isDropped: z.boolean(),
  }),
);

/** The JSON body of a notice. */
export type DeadLetterNotice = z.output<ReturnType<typeof noticeSchema>>;

/** Returns `undefined` for an ordinary reply. */
export function readNotice(reply: {
  readonly type?: string;
  readonly text: string;
}): DeadLetterNotice | undefined {
  return reply.type === noticeType
    ? noticeSchema().safeParse(parseJson(reply.text)).data
    : undefined;
}
