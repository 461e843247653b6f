import { AsyncLocalStorage } from "node:async_hooks";
import type { BaseConnection } from "../../client/api/base.ts";
import { type TestConnectionScope, testConnectionKey } from "../../client/lambda/test-broker.ts";

/** Replaces the default connection within `work`. Concurrent calls do not affect each other. */
export function runWithConnection<T>(
  getConnection: () => Promise<BaseConnection>,
  work: () => T,
): T {
  const scope = globalThis as TestConnectionScope;
  scope[testConnectionKey] ??= new AsyncLocalStorage();
  return scope[testConnectionKey].run(getConnection, work);
}
