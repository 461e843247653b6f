// What a construct can tell about a function without reading its code.

import type { IFunction, IVersion } from "aws-cdk-lib/aws-lambda";

/** Returns the function behind an alias or a version. */
export function getFunction(consumer: IFunction): IFunction {
  return (consumer as Partial<IVersion>).lambda ?? consumer;
}

/** Unlike `instanceof`, this works if an app loads both module formats of the package. */
const countingMark = Symbol.for("spanmq.countsFailures");

/** Makes `countsFailures` the default for a function, and for its aliases and versions. */
export function markAsCounting(fn: IFunction): void {
  Object.defineProperty(fn, countingMark, { value: true });
}

export function isMarkedAsCounting(consumer: IFunction): boolean {
  return countingMark in getFunction(consumer);
}
