// Finds the keys of a JSON value that a schema does not read. Comparing the schema's input with its
// output would not do, because a transform can rename a key or keep it in a private field.

/** One object of the value, and the handler of the proxy that stands for it. */
class ObjectWatch implements ProxyHandler<object> {
  readonly #original: object;
  readonly #asked = new Set<string | symbol>();

  constructor(original: object) {
    this.#original = original;
  }

  get(copy: object, key: string | symbol): unknown {
    this.#asked.add(key);
    return (copy as Record<string | symbol, unknown>)[key];
  }

  has(copy: object, key: string | symbol): boolean {
    this.#asked.add(key);
    return key in copy;
  }

  /** An object that was asked for no field is opaque to the schema, which so accepts all of it. */
  listUnread(): string[] {
    const unread = Object.keys(this.#original).filter((key) => !this.#asked.has(key));
    return unread.length > 0 && [...this.#asked].some(isField) ? unread : [];
  }

  dropUnread(): boolean {
    const unread = this.listUnread();
    for (const key of unread) Reflect.deleteProperty(this.#original, key);
    return unread.length > 0;
  }
}

interface WatchedValue {
  /** A copy of the value, for the schema to read. */
  readonly input: unknown;
  /** Deletes the unread keys from the original value. Returns whether there were any. */
  dropUnread(output: unknown): boolean;
}

export function watchReads(value: unknown): WatchedValue {
  const watches: ObjectWatch[] = [];

  function watch(original: unknown): unknown {
    if (!isObject(original)) return original;
    if (Array.isArray(original)) return original.map(watch);
    const copy: Record<string, unknown> = { ...original };
    for (const key of Object.keys(copy)) copy[key] = watch(copy[key]);
    const handler = new ObjectWatch(original);
    watches.push(handler);
    return new Proxy(copy, handler);
  }

  function dropUnread(output: unknown): boolean {
    const incomplete = watches.filter((each) => each.listUnread().length > 0);
    if (incomplete.length > 0) readAll(output);
    return incomplete.filter((each) => each.dropUnread()).length > 0;
  }

  return { input: watch(value), dropUnread };
}

/** Reads what the schema has passed through to its output, because a consumer will get that. */
function readAll(output: unknown): void {
  const found = new Set([output]);
  for (const each of found) {
    if (!isObject(each) || ArrayBuffer.isView(each)) continue;
    const isCollection = each instanceof Map || each instanceof Set;
    for (const child of isCollection ? each.values() : Object.values(each))
      if (isObject(child)) found.add(child);
  }
}

/** `await` and checks of an object's type also ask for keys. */
function isField(key: string | symbol): boolean {
  return typeof key === "string" && key !== "then" && !(key in Object.prototype);
}

function isObject(value: unknown): value is object {
  return typeof value === "object" && value !== null;
}
