import type { AsyncLocalStorage } from "node:async_hooks";
import type { BaseConnection } from "../api/base.ts";
import type { ConnectionContext } from "../broker/context.ts";

/**
 * The key under which an event from `spanmq/testing` carries a broker that makes no AWS calls.
 * Lambda's events are JSON, so they cannot have it.
 */
export const testBrokerKey: unique symbol = Symbol.for("spanmq.testBroker");

/** The key is global, because a test and its handler may load different copies of this package. */
export const testConnectionKey: unique symbol = Symbol.for("spanmq.testConnection");

/** The global object, on which `spanmq/testing` keeps the fake that replaces the default connection. */
export interface TestConnectionScope {
  [testConnectionKey]?: AsyncLocalStorage<() => Promise<BaseConnection>>;
}

/** A message that the middleware gave back to the broker, to be dead-lettered. */
export interface TestDeadLetter {
  /** The body as SQS holds it. A binary body is base64. */
  readonly body: string;
  /** The handler's or the schema's error, or `expired`. */
  readonly reason: string;
}

export interface TestBroker {
  readonly deadLetters: readonly TestDeadLetter[];
  openContext(onProblem: (problem: Error) => void): ConnectionContext;
}

export function findTestBroker(event: object): TestBroker | undefined {
  return (event as { readonly [testBrokerKey]?: TestBroker })[testBrokerKey];
}
