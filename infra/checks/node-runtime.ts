import type { IFunction, Function as LambdaFunction } from "aws-cdk-lib/aws-lambda";
import { getFunction, isMarkedAsCounting } from "./function-kind.ts";
import { hasLibrary } from "./handler-check.ts";

const oldestNodeVersion = 22;

/** Throws if a function would run the library on a Node.js that lacks what the library calls. */
export function checkNodeRuntime(target: IFunction): void {
  const fn = getFunction(target);
  const runtime = (fn as Partial<LambdaFunction>).runtime?.name ?? "";
  const version = /^nodejs(\d+)/.exec(runtime)?.[1];
  if (!version || Number(version) >= oldestNodeVersion) return;
  if (!isMarkedAsCounting(fn) && !hasLibrary(fn)) return;
  throw new Error(
    `${fn.node.path} has the runtime ${runtime}, but SpanMQ's library needs Node.js ` +
      `${oldestNodeVersion} or later. Set runtime to Runtime.NODEJS_26_X`,
  );
}
