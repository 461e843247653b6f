/**
 * A trace field that takes no attribute is a null property named `SpanMQ.trace.<field>=<value>`.
 * Every broker passes it on.
 */
const prefix = "SpanMQ.trace.";
/** OpenTelemetry's JMS instrumentation writes this, because a JMS name cannot have a hyphen. */
const jmsHyphen = "__dash__";

export function formatTraceProperty(field: string, value: string): string {
  return `${prefix}${field}=${value}`;
}

export function parseTraceProperty(name: string): { field: string; value: string } | undefined {
  if (!name.startsWith(prefix)) return undefined;
  const [field = "", ...valueParts] = name.slice(prefix.length).split("=");
  return { field, value: valueParts.join("=") };
}

export function toJmsFieldName(field: string): string {
  return field.replaceAll("-", jmsHyphen);
}

export function fromJmsFieldName(name: string): string {
  return name.replaceAll(jmsHyphen, "-");
}
