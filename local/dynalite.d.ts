declare module "dynalite" {
  import type { Server } from "node:http";

  const dynalite: () => Server;
  export = dynalite;
}

declare module "dynalite/db/index.js" {
  namespace db {
    type Callback<T = void> = (error: Error | null, result: T) => void;

    /** The rows of one table or index. */
    interface Rows {
      get(key: string, done: Callback<object>): void;
      put(key: string, item: object, done: Callback): void;
      del(key: string, done: Callback): void;
      /** `release` wraps a callback, so that calling it also unlocks the key. */
      lock(key: string, run: (release: (done: () => void) => () => void) => void): void;
    }

    interface Store {
      /** The definitions of the tables, by name. */
      readonly tableDb: Rows;
      getTable(name: string, done: Callback<object>): void;
      getItemDb(table: string): Rows;
      getIndexDb(type: string, table: string, index: string): Rows;
      deleteItemDb(table: string, done: Callback): void;
      deleteIndexDb(type: string, table: string, index: string, done: Callback): void;
    }
  }

  const db: {
    create(options: object): db.Store;
    createKey(item: object, table: object): string;
    itemSize(item: object): number;
    validateItem(item: object, table: object): Error | undefined;
    validateKey(key: object, table: object): Error | undefined;
    checkConditional(request: object, item: object | undefined): Error | null | undefined;
  };
  export = db;
}

declare module "dynalite/actions/*" {
  const run: (store: object, request: object, done: (error: Error | null) => void) => void;
  export = run;
}

declare module "dynalite/validations/*Item.js" {
  const rules: { readonly types: object; readonly custom: unknown };
  export = rules;
}

declare module "dynalite/validations/index.js" {
  namespace validations {
    interface UpdateAction {
      readonly type: string;
      readonly path: readonly (string | number)[];
    }
    /** A value, a path, or an operator or function with its arguments. */
    interface Operand {
      readonly L?: object;
      readonly M?: object;
      readonly args?: readonly Operand[];
    }
    interface ParsedRequest {
      readonly _updates?: { readonly sections: UpdateAction[] };
      readonly _condition?: { readonly expression: Operand };
      readonly _filter?: { readonly expression: Operand };
    }
  }
  const validations: {
    /** Adds the parsed expressions to the request, or returns why one is invalid. */
    validateExpressions(request: validations.ParsedRequest): string | undefined;
    checkTypes<T>(request: T, types: object): T;
    /** Also adds the parsed expressions to the request. */
    checkValidations(request: object, types: object, custom: unknown, store: object): void;
  };
  export = validations;
}
