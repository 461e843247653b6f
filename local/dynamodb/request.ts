import { promisify } from "node:util";
import deleteItem from "dynalite/actions/deleteItem.js";
import putItem from "dynalite/actions/putItem.js";
import updateItem from "dynalite/actions/updateItem.js";
import db from "dynalite/db/index.js";
import deleteRules from "dynalite/validations/deleteItem.js";
import validations from "dynalite/validations/index.js";
import putRules from "dynalite/validations/putItem.js";
import updateRules from "dynalite/validations/updateItem.js";
import { createServiceError } from "./errors.ts";

/** One validated entry of a transaction. */
export interface Action {
  readonly rows: db.Rows;
  readonly key: string;
  /** A key that does not suit the table cancels the transaction. */
  readonly keyError: Error | undefined;
  readonly input: ActionInput;
  readonly returnsOldItem: boolean;
  /** A condition check writes nothing. */
  readonly write: typeof putItem | undefined;
}

interface ActionInput {
  readonly TableName: string;
  readonly Item?: object;
  readonly Key?: object;
  readonly [field: string]: unknown;
}

const maxActions = 100;
const kinds = [
  { name: "Put", required: "Item", rules: putRules, write: putItem },
  { name: "Update", required: "UpdateExpression", rules: updateRules, write: updateItem },
  { name: "Delete", required: "Key", rules: deleteRules, write: deleteItem },
  { name: "ConditionCheck", required: "ConditionExpression", rules: deleteRules },
];

/** Validates the JSON of a `TransactWriteItems` request, and finds the row of each action. */
export async function parseTransaction(
  store: db.Store,
  body: string,
): Promise<{ actions: Action[]; token: string | undefined }> {
  const { TransactItems: entries, ClientRequestToken: token } = parseJson(body);
  if (!Array.isArray(entries) || entries.length === 0 || entries.length > maxActions)
    refuse(`TransactItems must have 1 to ${maxActions} members`);
  if (token !== undefined && (typeof token !== "string" || !/^.{1,36}$/s.test(token)))
    refuse("ClientRequestToken must have 1 to 36 characters");
  const actions: Action[] = [];
  for (const entry of entries) {
    const action = await parseAction(store, entry ?? {});
    if (actions.some(({ rows, key }) => rows === action.rows && key === action.key))
      refuse("Transaction request cannot include multiple operations on one item");
    actions.push(action);
  }
  return { actions, token };
}

async function parseAction(store: db.Store, entry: Record<string, ActionInput>): Promise<Action> {
  const [kind, ...others] = kinds.filter(({ name }) => entry[name]);
  const given = kind && entry[kind.name];
  if (!kind || !given || others.length > 0)
    refuse("Each of TransactItems must have one of ConditionCheck, Put, Update or Delete");
  const { name, required, rules, write } = kind;
  if (!given[required]) refuse(`${name} must have ${required}`);
  // checkTypes removes the fields that dynalite does not know.
  const returnsOldItem = given.ReturnValuesOnConditionCheckFailure === "ALL_OLD";
  const input = validations.checkTypes(given, rules.types);
  validations.checkValidations(input, rules.types, rules.custom, store);
  const table = await promisify(store.getTable)(input.TableName);
  const item = input.Item ?? input.Key ?? {};
  const keyError = input.Item ? db.validateItem(item, table) : db.validateKey(item, table);
  const rows = store.getItemDb(input.TableName);
  const key = keyError ? JSON.stringify(item) : db.createKey(item, table);
  return { rows, key, keyError, input, returnsOldItem, write };
}

function parseJson(body: string): Record<string, unknown> {
  try {
    return { ...JSON.parse(body) };
  } catch {
    throw createServiceError("SerializationException", "The request is not JSON");
  }
}

function refuse(message: string): never {
  throw createServiceError("ValidationException", message);
}
