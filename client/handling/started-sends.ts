// A handler has not finished until the sends that it has started have finished too.

import { AsyncLocalStorage } from "node:async_hooks";
import { setImmediate } from "node:timers/promises";
import { SpanMqError } from "../errors/errors.ts";
import { createTimeoutSwitch } from "../message/signal.ts";

/** One call of a handler, or of a transaction's function. */
interface Scope {
  isOpen: boolean;
  /** The sends that are running or have failed, each with the promise that the application got. */
  readonly sends: Map<Promise<unknown>, WatchedSend<unknown>>;
  /** The messages or runs whose `handlerTimeout` pauses during the wait. */
  readonly timed: readonly object[];
  /** The transaction whose function is running, and its first imported `send`. */
  readonly transaction: { isOpen: boolean; refusal?: Error } | undefined;
}

/** Notices `await` and `catch`, also after `then`. A native promise would not reveal an `await`. */
class WatchedSend<T> extends Promise<T> {
  chain = { isCaught: false };

  // biome-ignore lint/suspicious/noThenProperty: it is a promise.
  override then<Value = T, Caught = never>(
    onValue?: ((value: T) => Value | PromiseLike<Value>) | null,
    onError?: ((error: unknown) => Caught | PromiseLike<Caught>) | null,
  ): Promise<Value | Caught> {
    if (onError) this.chain.isCaught = true;
    const next = super.then(onValue, onError) as WatchedSend<Value | Caught>;
    next.chain = this.chain;
    return next;
  }
}

/** The handler and its `send` may come from two copies of this package. */
const scopesKey = Symbol.for("spanmq.startedSends");
const shared = globalThis as { [scopesKey]?: AsyncLocalStorage<Scope | undefined> };
shared[scopesKey] ??= new AsyncLocalStorage();
const scopes = shared[scopesKey];
/** Keeps the real function if an application's test replaces the timers. */
const nextTurn = setImmediate;

/**
 * Runs a handler, and then waits for the sends that are running when it returns. Later ones do not
 * count, because a background loop would never end.
 *
 * @throws The error of a send that nobody has awaited or caught.
 */
export async function awaitSends<T>(
  handler: () => T,
  timed: readonly object[] = scopes.getStore()?.timed ?? [],
  transaction: Scope["transaction"] = scopes.getStore()?.transaction,
): Promise<Awaited<T>> {
  const scope: Scope = { isOpen: true, sends: new Map(), timed, transaction };
  try {
    const result = await scopes.run(scope, handler);
    scope.isOpen = false;
    if (scope.sends.size > 0) await finishSends(scope);
    return result;
  } finally {
    scope.isOpen = false;
  }
}

async function finishSends({ sends, timed }: Scope): Promise<void> {
  const switches = timed.map(createTimeoutSwitch);
  for (const setTimed of switches) setTimed(false);
  await Promise.allSettled(sends.keys());
  // An async callback of `forEach` awaits its send, and then rejects unhandled. That must end the
  // process before the message is acknowledged.
  if (sends.size > 0) await nextTurn();
  for (const setTimed of switches) setTimed(true);
  for (const [failed, { chain }] of sends) if (!chain.isCaught) await failed;
}

/** Makes the running handler wait for a call. Give the application the promise that this returns. */
export function trackSend<T>(send: Promise<T>): Promise<T> {
  const scope = scopes.getStore();
  if (!scope?.isOpen) return send;
  const watched = new WatchedSend<T>((resolve, reject) => {
    const onSent = (value: T): void => {
      scope.sends.delete(send);
      resolve(value);
    };
    send.then(onSent, (error: unknown) => {
      // The failure retries the message, so it need not end the process too.
      Promise.prototype.then.call(watched, undefined, () => {});
      reject(error);
    });
  });
  scope.sends.set(send, watched);
  return watched;
}

/** Runs SpanMQ's own sends, for which no handler waits. */
export function runUntracked<T>(task: () => T): T {
  return scopes.run(undefined, task);
}

/** Like `awaitSends`, for a transaction's function. It fails even if that catches a refusal. */
export async function awaitTransaction<T>(fill: () => T): Promise<Awaited<T>> {
  const transaction: Scope["transaction"] = { isOpen: true };
  try {
    const result = await awaitSends(fill, undefined, transaction);
    if (transaction.refusal) throw transaction.refusal;
    return result;
  } finally {
    transaction.isOpen = false;
  }
}

const refusals = {
  send: [
    "send, publish or reply",
    "use tx.send or tx.publish, or a connection's send if every attempt must send",
  ],
  request: ["request", "make the request before the transaction"],
  cancelScheduled: [
    "cancelScheduled",
    "cancel after the commit, or let the scheduled message's handler check the stored state",
  ],
} as const;

/** @throws SpanMqError `SEND_OUTSIDE_TRANSACTION` if a transaction's function is calling. */
export function refuseInTransaction(destination: string, call: keyof typeof refusals): void {
  const transaction = scopes.getStore()?.transaction;
  if (!transaction?.isOpen) return;
  const [functions, advice] = refusals[call];
  transaction.refusal ??= new SpanMqError(
    `a transaction's function called the imported ${functions} for ${destination}, ` +
      `which would take effect even if nothing commits: ${advice}`,
    { code: "SEND_OUTSIDE_TRANSACTION" },
  );
  throw transaction.refusal;
}
