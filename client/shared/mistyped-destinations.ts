import { type Declarations, findIntendedName } from "../../core/config/typos.ts";
import { splitComposite } from "../../core/destination/composite.ts";
import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import { isTemporary } from "../../core/destination/temporary.ts";
import { SpanMqError } from "./errors.ts";

/** Bounds the memory and the work of a program that generates names. */
const maxCheckedNames = 1_000;

/**
 * Returns a function that reports, once each, the undeclared destinations that resemble a
 * declared one. The call itself proceeds.
 */
export function createTypoChecker(
  config: Declarations,
  onProblem: (problem: Error) => void,
  role: "producer" | "consumer" = "producer",
): (target: Destination) => void {
  const checked = new Set<string>();
  return (target) => {
    if (isTemporary(target) || checked.size >= maxCheckedNames) return;
    for (const destination of splitComposite(target)) {
      const key = toDestinationKey(destination);
      if (checked.has(key)) continue;
      checked.add(key);
      const advice = findAdvice(config, destination, role === "producer" ? "publish" : "subscribe");
      if (advice === undefined) continue;
      const problem = `broker ${config.broker} does not declare ${key}, but ${advice}`;
      onProblem(new SpanMqError(problem, { code: "SUSPICIOUS_DESTINATION" }));
    }
  };
}

function findAdvice(
  config: Declarations,
  destination: Destination,
  topicMethod: string,
): string | undefined {
  const { kind, name } = destination;
  if (kind === "queue" && config.topics.includes(name) && !config.queues.includes(name))
    return `it declares topic://${name}: call ${topicMethod}(), or declare the queue too`;
  const intended = findIntendedName(config, destination);
  return intended && `it declares ${kind}://${intended}: correct the name, or declare it too`;
}
