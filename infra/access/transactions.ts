import type { Permission } from "./statements.ts";

/** The index of an `AuditTable` that holds the commits with unsent outputs. */
export const pendingIndex = "pending";

/** Lets a role commit through a table, and sweep it. */
export function getTransactionPermissions(tableArn: string): [Permission, Permission] {
  return [
    // IAM authorizes each action of a transaction as if it were a call of its own.
    { actions: ["dynamodb:GetItem", "dynamodb:PutItem"], resources: [tableArn] },
    { actions: ["dynamodb:Scan"], resources: [`${tableArn}/index/${pendingIndex}`] },
  ];
}
