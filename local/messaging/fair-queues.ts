import type { buildApp } from "fauxqs";

interface SendEntry {
  readonly MessageGroupId?: string;
  MessageAttributes?: object;
}

/** fauxqs passes an entry's attribute object on to the stored message, so it identifies both. */
const groupsByAttributes = new WeakMap<object, string>();

/** Notes the group of each sent message, which fauxqs discards on a standard queue. */
export function recordFairQueueGroups(fauxqs: ReturnType<typeof buildApp>): void {
  fauxqs.addHook("preHandler", async ({ headers, body }) => {
    if (!String(headers["x-amz-target"]).startsWith("AmazonSQS.SendMessage")) return;
    const request = body as SendEntry & { readonly Entries?: readonly SendEntry[] };
    for (const entry of request.Entries ?? [request]) {
      if (entry.MessageGroupId === undefined) continue;
      entry.MessageAttributes ??= {};
      groupsByAttributes.set(entry.MessageAttributes, entry.MessageGroupId);
    }
  });
}

export function findFairQueueGroup(message: {
  readonly messageAttributes: object;
}): string | undefined {
  return groupsByAttributes.get(message.messageAttributes);
}
