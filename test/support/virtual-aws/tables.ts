import {
  ConditionalCheckFailedException,
  ResourceNotFoundException,
  TransactionCanceledException,
} from "@aws-sdk/client-dynamodb";
import { parseInserts } from "../../../local/dynamodb/statements.ts";
import {
  type DeletionDelay,
  ExpiringRows,
  type Row as Item,
  type TimeToLive,
} from "../memory/expiring-rows.ts";

// biome-ignore lint/suspicious/noExplicitAny: the input of any SDK command
export type Input = any;

interface Table {
  readonly partitions: Map<string | undefined, ExpiringRows>;
  readonly timeToLive: TimeToLive;
}

/** DynamoDB's operations in memory, with its TTL and the expressions that SpanMQ uses. */
export function createTableOperations(deletionDelay?: DeletionDelay) {
  const tables = new Map<string, Table>();
  const toKey = ({ sk, claim }: Item) => claim?.S ?? String(sk?.S);

  function getTable(tableName: string): Table {
    const table = tables.get(tableName);
    if (!table) throw new ResourceNotFoundException({ message: "", $metadata: {} });
    return table;
  }

  function getPartition(tableName: string, { pk }: Item): ExpiringRows {
    const { partitions, timeToLive } = getTable(tableName);
    if (!partitions.has(pk?.S)) partitions.set(pk?.S, new ExpiringRows(timeToLive, deletionDelay));
    return partitions.get(pk?.S) as ExpiringRows;
  }

  function write(input: Input, change: (item: Item) => Item | undefined) {
    const partition = getPartition(input.TableName, input.Key ?? input.Item);
    const key = toKey(input.Key ?? input.Item);
    const Item = partition.get(key);
    if (!meetsCondition(input, Item ?? {}))
      throw Object.assign(new ConditionalCheckFailedException({ message: "", $metadata: {} }), {
        Item,
      });
    const Attributes = change({ ...Item, ...input.Key });
    if (Attributes) partition.set(key, Attributes);
    else partition.delete(key);
    return { Attributes };
  }

  return {
    CreateTable({ TableName }: Input) {
      if (!tables.has(TableName)) tables.set(TableName, { partitions: new Map(), timeToLive: {} });
    },
    UpdateTimeToLive({ TableName, TimeToLiveSpecification: setting }: Input) {
      getTable(TableName).timeToLive.attribute = setting?.Enabled
        ? setting.AttributeName
        : undefined;
    },
    DescribeTable: ({ TableName }: Input) => ({ Table: { TableId: TableName } }),
    GetItem: ({ TableName, Key }: Input) => ({
      Item: getPartition(TableName, Key).get(toKey(Key)),
    }),
    BatchGetItem: ({ RequestItems }: Input) => ({
      Responses: Object.fromEntries(
        Object.keys(RequestItems).map((name) => [
          name,
          RequestItems[name].Keys.flatMap(
            (key: Item) => getPartition(name, key).get(toKey(key)) ?? [],
          ),
        ]),
      ),
    }),
    Query({ TableName, ExpressionAttributeValues: values, ExclusiveStartKey }: Input) {
      const [after, before] = [ExclusiveStartKey?.sk.S, values[":before"]?.S];
      const Items = getPartition(TableName, { pk: values[":pk"] })
        .list()
        .filter(({ sk }) => !(String(sk?.S) <= after || String(sk?.S) >= before))
        .sort((a, b) => (toKey(a) < toKey(b) ? -1 : 1));
      return { Items };
    },
    /** Only the index `pending` is scanned. */
    Scan: ({ TableName }: Input) => ({
      Items: getPartition(TableName, {})
        .list()
        .filter((item) => item.pendingSince),
    }),
    /** Applies all of its puts and updates, or none. */
    TransactWriteItems({ TransactItems }: Input) {
      const actions: Input[] = TransactItems.map(({ Put, Update }: Input) => Put ?? Update);
      if (actions.length > 100 || actions.reduce(addBinaryBytes, 0) > 4 * 1_024 * 1_024)
        throw Object.assign(new Error("a transaction holds 100 actions and 4 MB"), {
          name: "ValidationException",
          $fault: "client",
        });
      const CancellationReasons = actions.map((input) => {
        const key = input.Key ?? input.Item;
        const item = getPartition(input.TableName, key).get(toKey(key));
        return { Code: meetsCondition(input, item ?? {}) ? "None" : "ConditionalCheckFailed" };
      });
      if (CancellationReasons.some(({ Code }) => Code !== "None"))
        throw new TransactionCanceledException({ message: "", $metadata: {}, CancellationReasons });
      for (const input of actions) write(input, (item) => input.Item ?? applyUpdate(input, item));
    },
    PutItem: (input: Input) => write(input, () => input.Item),
    BatchExecuteStatement: (input: Input) => ({
      Responses: parseInserts(input).map((put: Input) => {
        if (getPartition(put.TableName, put.Item).get(toKey(put.Item)))
          return { Error: { Code: "DuplicateItem" } };
        write(put, () => put.Item);
        return {};
      }),
    }),
    DeleteItem: (input: Input) => write(input, () => undefined),
    UpdateItem: (input: Input) => write(input, (item) => applyUpdate(input, item)),
    BatchWriteItem({ RequestItems }: Input) {
      for (const name of Object.keys(RequestItems))
        for (const { PutRequest } of RequestItems[name])
          getPartition(name, PutRequest.Item).set(toKey(PutRequest.Item), PutRequest.Item);
    },
  };
}

function addBinaryBytes(sum: number, { Item = {} }: Input): number {
  return Object.values<Input>(Item).reduce((bytes, { B }) => bytes + (B?.length ?? 0), sum);
}

function meetsCondition(input: Input, item: Item): boolean {
  const read = (operand = "") => {
    const value = input.ExpressionAttributeValues?.[operand] ?? item[operand];
    return value?.N === undefined ? value?.S : Number(value.N);
  };
  function holds(term: string): boolean {
    const [left = "", operator, right] = term.split(" ");
    if (left === "NOT") return !holds(term.slice(4));
    if (left === "attribute_not_exists") return read(operator) === undefined;
    if (operator === "=") return read(left) === read(right);
    if (operator === "<>") return read(left) !== read(right);
    if (operator === "<") return read(left) < read(right);
    if (operator === "<=") return read(left) <= read(right);
    if (operator === ">") return read(left) > read(right);
    throw new Error(`add the condition "${term}" to test/support/virtual-aws/tables.ts`);
  }
  const condition = resolveNames(input, input.ConditionExpression).replace(/[()]/g, " ");
  return (
    condition === "" ||
    condition.split(" OR ").some((part) => part.split(" AND ").every((term) => holds(term.trim())))
  );
}

function applyUpdate(input: Input, item: Item): Item {
  for (const clause of resolveNames(input, input.UpdateExpression).split(/ (?=SET|ADD|REMOVE)/))
    for (const action of clause.replace(/^\w+ /, "").split(", ")) {
      const [name = "", operand = ""] = action.split(/ = | /);
      const value = input.ExpressionAttributeValues?.[operand];
      if (clause.startsWith("REMOVE")) delete item[name];
      else if (clause.startsWith("SET")) item[name] = value;
      else item[name] = { N: String(Number(item[name]?.N ?? 0) + Number(value.N)) };
    }
  return item;
}

function resolveNames({ ExpressionAttributeNames: names }: Input, expression = ""): string {
  return expression.replace(/#\w+/g, (name) => names[name]);
}
