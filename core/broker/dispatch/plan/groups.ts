import { toDestinationKey } from "../../../destination/destination.ts";
import type { Hash, Message } from "../../../message/message.ts";
import type { StateStore } from "../../../model/state-store.ts";
import {
  findAssignment,
  type GroupBucket,
  getBucketId,
  getGroupKey,
  getOwnerKey,
  recordAssignment,
} from "../../../ownership/groups.ts";
import type { Candidate, DestinationView } from "../../../routing/view.ts";
import type { RoutableMessage } from "../../messages/types.ts";
import { groupRows, viewRows } from "../../state/rows.ts";

/** A message of a group, with the view of its queue. */
export interface GroupedMessage {
  readonly routable: RoutableMessage;
  readonly view: DestinationView;
}

export interface GroupContext {
  readonly stateStore: StateStore;
  readonly hash: Hash;
  readonly now: number;
  /** Lists the consumers and links that may receive the message, now or after a wait. */
  listReceivers(grouped: GroupedMessage): readonly Candidate[];
  /** Load-balances a message whose group has no owner. Returns `undefined` if it must wait. */
  chooseOwner(grouped: GroupedMessage): Promise<Candidate | undefined>;
}

/** `unavailable` means that the owner could not be read or stored, so the message is retried. */
export type GroupOwners = ReadonlyMap<Message, Candidate | "unavailable">;

const maxWriteAttempts = 5;

/**
 * Finds or assigns the owner of each message's group. A message that has no possible owner is left
 * out of the result. Conditional writes make concurrent invocations agree.
 *
 * Crash window: the owner is stored before the send, so a retry finds the same owner.
 */
export async function assignGroupOwners(
  context: GroupContext,
  messages: readonly GroupedMessage[],
): Promise<GroupOwners> {
  const byRow = Map.groupBy(messages, (grouped) => JSON.stringify(locateRow(context, grouped)));
  const results = await Promise.all(
    [...byRow.values()].map(async (sameRow): Promise<GroupOwners> => {
      // A table failure must not fail the batch's other messages.
      const owners = await updateRow(context, sameRow).catch(() => undefined);
      return owners ?? new Map(sameRow.map(({ routable }) => [routable.message, "unavailable"]));
    }),
  );
  return new Map(results.flatMap((owners) => [...owners]));
}

/** Returns `undefined` if other invocations kept changing the row. */
async function updateRow(
  context: GroupContext,
  messages: readonly GroupedMessage[],
): Promise<GroupOwners | undefined> {
  const { scope, id } = locateRow(context, messages[0] as GroupedMessage);
  const rows = groupRows(context.stateStore, scope);
  let owners: GroupOwners | undefined;
  const isStored = await rows.update(id, maxWriteAttempts, async (previous = { groups: [] }) => {
    const assigned = await assignInBucket(context, previous, messages);
    owners = assigned.owners;
    return assigned.bucket === previous ? undefined : assigned.bucket;
  });
  return isStored ? owners : undefined;
}

async function assignInBucket(
  context: GroupContext,
  previous: GroupBucket,
  messages: readonly GroupedMessage[],
): Promise<{ readonly bucket: GroupBucket; readonly owners: GroupOwners }> {
  const owners = new Map<Message, Candidate>();
  let bucket = previous;
  for (const grouped of messages) {
    const { message } = grouped.routable;
    const group = toGroupKey(context, grouped);
    const assignment = findAssignment(bucket, group, message);
    const owner = assignment
      ? await keepOrReplaceOwner(context, grouped, assignment.owner)
      : await context.chooseOwner(grouped);
    if (!owner) continue;
    owners.set(message, owner);
    bucket = recordAssignment(bucket, { group, owner: getOwnerKey(owner) }, message, context.now);
  }
  return { bucket, owners };
}

async function keepOrReplaceOwner(
  { stateStore, listReceivers, chooseOwner }: GroupContext,
  grouped: GroupedMessage,
  ownerKey: string,
): Promise<Candidate | undefined> {
  const isOwner = (candidate: Candidate): boolean => getOwnerKey(candidate) === ownerKey;
  const owner = listReceivers(grouped).find(isOwner);
  if (owner) return owner;
  // The cached view may be older than the owner. Only the stored view proves that it has left.
  const stored = await viewRows(stateStore).read(toDestinationKey(grouped.view.destination));
  const current = { ...grouped, view: stored?.value ?? grouped.view };
  return listReceivers(current).find(isOwner) ?? chooseOwner(current);
}

function locateRow(context: GroupContext, grouped: GroupedMessage): { scope: string; id: string } {
  return {
    scope: toDestinationKey(grouped.view.destination),
    id: getBucketId(toGroupKey(context, grouped)),
  };
}

function toGroupKey({ hash }: GroupContext, { routable }: GroupedMessage): string {
  return getGroupKey(routable.message.groupId ?? "", hash);
}
