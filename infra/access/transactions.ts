import type { Permission } from "./statements.ts";

/** The index of an `AuditTable` that holds the commits with unsent outputs. */
export const pendingIndex = "pending";

/** Lets a role commit through a table, and sweep it. */
export function getTransactionPermissions(tableArn: string): [Permission, Permission] {
  return [
    // IAM authorizes each action of a transaction as if it were a call of its own.
    { actions: ["dynamodb:GetItem", "dynamodb:PutItem"], resources: [tableArn] },
    getPendingScanPermission(tableArn),
  ];
}

/** Lets a role list the pending commits. It sees their keys and times, and no message. */
export function getPendingScanPermission(tableArn: string): Permission {
  return { actions: ["dynamodb:Scan"], resources: [`${tableArn}/index/${pendingIndex}`] };
}
