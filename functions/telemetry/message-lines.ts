import { toBatches } from "../../core/batches.ts";

/** The fields of a log line about one message. */
interface MessageLine {
  readonly verdict: string;
  readonly messageId: string | undefined;
  /** The SQS message id, which only bridges log. */
  readonly ref?: string;
  readonly redelivered?: true;
  readonly unsettled?: true;
}

type MergedLine<L> = Omit<L, "messageId" | "ref">;

/** A bridge's batch can hold thousands of messages, and CloudWatch limits the size of a line. */
const maxIdsPerLine = 50;

/**
 * Merges the lines of sent messages that differ only in their ids, because CloudWatch bills each
 * byte. A merged line has the lists `messageIds` and `refs`. Failures and possible duplicates keep
 * a line each.
 */
export function mergeSuccessLines<L extends MessageLine>(lines: readonly L[]): MergedLine<L>[] {
  const groups = Map.groupBy(lines, (line, index) =>
    isPlainSuccess(line) ? JSON.stringify(omitIds(line)) : index,
  );
  return [...groups.values()].flatMap((group) =>
    toBatches(group, { maxItems: maxIdsPerLine }).map(mergeLines),
  );
}

function isPlainSuccess(line: MessageLine): boolean {
  return ["handed-over", "scheduled"].includes(line.verdict) && !mayBeDuplicate(line);
}

export function mayBeDuplicate({
  redelivered,
  unsettled,
}: Pick<MessageLine, "redelivered" | "unsettled">): boolean {
  return redelivered === true || unsettled === true;
}

function mergeLines<L extends MessageLine>(lines: readonly L[]): MergedLine<L> {
  const first = lines[0] as L;
  if (lines.length === 1) return first;
  const messageIds = lines.map(({ messageId }) => messageId);
  const refs = lines.flatMap(({ ref }) => ref ?? []);
  return { ...omitIds(first), messageIds, ...(refs.length > 0 && { refs }) };
}

function omitIds<L extends MessageLine>({
  messageId: _id,
  ref: _ref,
  ...fields
}: L): MergedLine<L> {
  return fields;
}

export type LoggedVerdict<Verdict> = Exclude<Verdict, "retry"> | "given-back";

/** Returns the name of a verdict's log line and metric. */
export function toLoggedVerdict<Verdict extends string>(verdict: Verdict): LoggedVerdict<Verdict> {
  return verdict === "retry" ? "given-back" : (verdict as Exclude<Verdict, "retry">);
}
