import type { TransactWriteItem } from "@aws-sdk/client-dynamodb";

export function addToBalance(account: string, amount: number): TransactWriteItem {
  return {
    Update: {
      TableName: "accounts",
      Key: { id: { S: account } },
      UpdateExpression: "ADD balance :amount",
      ExpressionAttributeValues: { ":amount": { N: `${amount}` } },
    },
  };
}
