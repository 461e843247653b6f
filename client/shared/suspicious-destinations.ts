import { advisoryPrefix, isAdvisoryTopic } from "../../core/destination/advisory-topic.ts";
import { SpanMqError } from "./errors.ts";

/** Bounds the memory and the warnings of a program that generates such names. */
const maxReports = 100;

/** Returns a function that reports each suspicious destination once. The call itself proceeds. */
export function createDestinationChecker(
  onProblem: (problem: Error) => void,
): (destination: unknown) => void {
  const reported = new Set<string>();
  return (destination) => {
    if (typeof destination !== "string" || reported.size >= maxReports) return;
    const name = destination
      .split(",")
      .map((part) => part.trim())
      .find((part) => hasUnknownPrefix(part) || isUnsentAdvisory(part));
    if (name === undefined || reported.has(name)) return;
    reported.add(name);
    const text = isUnsentAdvisory(name)
      ? `${JSON.stringify(name)} is an ordinary destination: brokers send only the advisories ` +
        "Consumer, Queue, Topic, NetworkBridge, Expired and MessageDLQd"
      : `${JSON.stringify(name)} is read as a destination's name, including its prefix: ` +
        "write queue://NAME or topic://NAME. To use an existing AWS resource, add it to jmsBridges";
    onProblem(new SpanMqError(text, { code: "SUSPICIOUS_DESTINATION" }));
  };
}

/** Whether the text starts like an ARN, a URL or a misspelt `queue://` or `topic://`. */
function hasUnknownPrefix(text: string): boolean {
  return (
    /^(arn:|(queue|topic)(:|\/\/)|[a-z-]+:\/)/i.test(text) &&
    !/^(temp-)?(queue|topic):\/\//i.test(text)
  );
}

/** Whether the text names one of ActiveMQ's advisory topics that SpanMQ sends nothing to. */
function isUnsentAdvisory(text: string): boolean {
  const name = text.replace(/^topic:\/\//i, "");
  return name.startsWith(advisoryPrefix) && !isAdvisoryTopic({ kind: "topic", name });
}
