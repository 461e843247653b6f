import db from "dynalite/db/index.js";
import { readErrorBody } from "./errors.ts";

const notFound = "Requested resource not found";

/**
 * Creates the function that opens a region's store. Each region has its own tables.
 *
 * @param globalTables All regions share these tables. Add a table's name before creating it.
 */
export function createRegionalStores(
  globalTables: ReadonlySet<string>,
): (region: string) => db.Store {
  const globalStore = createStore();
  const storesByRegion = new Map<string, db.Store>();
  return (region) => {
    const own = createStore();
    storesByRegion.set(region, own);
    const pick = (table: string): db.Store => (globalTables.has(table) ? globalStore : own);
    return {
      ...own,
      tableDb: {
        ...own.tableDb,
        get: (table, done) => pick(table).tableDb.get(table, done),
        put: (table, definition, done) => pick(table).tableDb.put(table, definition, done),
        del: (table, done) => pick(table).tableDb.del(table, done),
      },
      getTable(table, ...rest) {
        const done = rest.pop() as db.Callback<object>;
        rest.push(async (error, definition) => {
          const body = error && readErrorBody(error);
          if (body?.message.startsWith(notFound))
            Object.assign(body, { message: await explainMissing(table, region, storesByRegion) });
          done(error, definition);
        });
        pick(table).getTable(table, ...rest);
      },
      getItemDb: (table) => pick(table).getItemDb(table),
      getIndexDb: (type, table, index) => pick(table).getIndexDb(type, table, index),
      deleteItemDb: (table, done) => pick(table).deleteItemDb(table, done),
      deleteIndexDb: (type, table, ...rest) => pick(table).deleteIndexDb(type, table, ...rest),
    };
  };
}

function createStore(): db.Store {
  return db.create({ createTableMs: 0, deleteTableMs: 0 });
}

/** Says more than DynamoDB does, because a table can be missing only locally. */
async function explainMissing(
  table: string,
  region: string,
  storesByRegion: ReadonlyMap<string, db.Store>,
): Promise<string> {
  const owners: string[] = [];
  for (const [other, store] of storesByRegion)
    if (other !== region && (await hasTable(store, table))) owners.push(other);
  const text = `${notFound}: Table: ${table} not found in ${region}`;
  if (owners.length === 0) return text;
  return (
    `${text}. It exists in ${owners.join(" and ")}, and each region has its own tables: ` +
    `use it there, or create it in ${region} too`
  );
}

function hasTable({ tableDb }: db.Store, table: string): Promise<boolean> {
  return new Promise((resolve) =>
    tableDb.get(table, (error, definition) => resolve(!error && definition !== undefined)),
  );
}
