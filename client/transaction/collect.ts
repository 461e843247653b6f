import type { TransactWriteItem } from "@aws-sdk/client-dynamodb";
import { invalidArgument, SpanMqError } from "../shared/errors.ts";
import type { Transaction } from "./api.ts";
import type { TransactionHost } from "./host.ts";
import { createOutput } from "./output.ts";
import type { Output } from "./store.ts";

/** A DynamoDB transaction has 100 actions, and the commit's row takes one. */
const maxWrites = 99;
/** A DynamoDB item holds 400 KiB. The rest is for the row's other fields. */
const maxOutputBytes = 390 * 1_024;
const actionNames = ["Put", "Update", "Delete", "ConditionCheck"];
const attributeTypes = ["S", "N", "B", "SS", "NS", "BS", "M", "L", "NULL", "BOOL"];

interface Effects {
  /** What the handler returned. */
  readonly result: unknown;
  readonly writes: readonly TransactWriteItem[];
  readonly outputs: readonly Output[];
}

/** Runs a handler, and returns validated copies of what it asked for. Calls no AWS service. */
export async function collectEffects(
  host: TransactionHost,
  run: (tx: Transaction) => unknown,
): Promise<Effects> {
  const writes: TransactWriteItem[] = [];
  const outputs: Output[] = [];
  let outputBytes = 0;
  let isOpen = true;

  function checkOpen(): void {
    if (!isOpen)
      throw invalidArgument("the transaction has ended: await all work before the handler returns");
  }

  function write(item: TransactWriteItem, ...rest: unknown[]): void {
    checkOpen();
    if (rest.some((argument) => hasOneOf(argument, actionNames)))
      throw invalidArgument("tx.write takes one write: call it once for each");
    checkWrite(item);
    if (writes.length === maxWrites)
      throw limitError(`${maxWrites} writes: divide the work among several messages`);
    writes.push(structuredClone(item));
  }

  function addOutput(output: Output): void {
    checkOpen();
    const bytes = outputBytes + Buffer.byteLength(`${JSON.stringify(output)},`);
    if (bytes > maxOutputBytes)
      throw limitError(
        `${maxOutputBytes} bytes of outputs, and the one for ${output.destination} makes ` +
          `${bytes}: store large data elsewhere, and send its key`,
      );
    outputBytes = bytes;
    outputs.push(output);
  }

  try {
    const result = await run({
      write,
      send: (name, body, options) =>
        addOutput(createOutput(host, "queue", name, body, options ?? {})),
      publish: (name, body, options) =>
        addOutput(createOutput(host, "topic", name, body, options ?? {})),
    });
    return { result, writes, outputs };
  } finally {
    isOpen = false;
  }
}

/** Catches the mistakes for which the SDK has no clear error. DynamoDB checks the rest. */
function checkWrite(item: TransactWriteItem): void {
  const action = hasOneOf(item, actionNames) && Object.values(item).find(Boolean);
  if (!action?.TableName)
    throw invalidArgument(
      `tx.write takes one of ${actionNames.join(", ")}, such as { Put: { TableName, Item } }`,
    );
  const values = { ...action.Key, ...action.Item, ...action.ExpressionAttributeValues };
  for (const [name, value] of Object.entries(values))
    if (!hasOneOf(value, attributeTypes))
      throw invalidArgument(
        `${name} in the write to ${action.TableName} must be a DynamoDB attribute value, such as ` +
          '{ S: "text" }: convert plain values with marshall from @aws-sdk/util-dynamodb',
      );
}

function hasOneOf(value: unknown, names: readonly string[]): boolean {
  return names.filter((name) => Object(value)[name] !== undefined).length === 1;
}

function limitError(limit: string): SpanMqError {
  return new SpanMqError(`a transaction holds at most ${limit}`, { code: "TRANSACTION_REFUSED" });
}
