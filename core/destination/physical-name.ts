import { type BrokerId, idPattern } from "../ids.ts";
import { fifoSuffix, isFifoName, withoutFifoSuffix } from "./fifo.ts";

/**
 * The resource kind within an AWS name: system resource (`sys`), queue (`q`), topic (`t`), client
 * queue (`s`), inbound or entry queue (`in`), temporary destination (`tmp`) or the set-aside queue
 * for rejected messages (`rej`).
 */
export type PhysicalKind = "sys" | "q" | "t" | "s" | "in" | "tmp" | "rej";

export interface PhysicalNameOptions {
  /** The maximum length, including `.fifo`: 80 for SQS (the default) or 256 for SNS. */
  readonly limit?: 80 | 256;
}

/** Maximum combined length of the encoded network and broker ids. Role names then still fit. */
export const maxCombinedIdLength = 40;

export const hashLength = 20;

export interface DecodedName {
  readonly network: string;
  readonly broker: BrokerId;
  readonly kind: PhysicalKind;
  readonly name: string;
}

const physicalNamePattern = /^spanmq-(\w+)-(\w+)-(sys|q|t|s|in|tmp|rej)-([A-Za-z0-9_-]+)(\.fifo)?$/;

/**
 * Converts a JMS name to a readable, unique AWS resource name. For example, queue `orders.new` on
 * broker `us` becomes `spanmq-<network>-us-q-orders-new`. A `.fifo` suffix is kept.
 *
 * A name over the limit is truncated and ends in `_h` and a hash. The state table holds its full
 * form.
 */
export function toPhysicalName(
  network: string,
  broker: BrokerId,
  kind: PhysicalKind,
  name: string,
  hash: (text: string) => string,
  { limit = 80 }: PhysicalNameOptions = {},
): string {
  return toBoundedName(`${resourcePrefix(network, broker)}${kind}-`, name, hash, limit);
}

/** Appends the escaped name to a prefix, and shortens the result to `limit` with a hash. */
export function toBoundedName(
  prefix: string,
  name: string,
  hash: (text: string) => string,
  limit: number,
): string {
  const suffix = isFifoName(name) ? fifoSuffix : "";
  const maxLength = limit - prefix.length - suffix.length;
  const stem = withoutFifoSuffix(name);
  const encoded = escapeName(stem);
  if (encoded.length <= maxLength) return prefix + encoded + suffix;
  const digest = `_h${hash(name).slice(0, hashLength)}`;
  return (
    prefix +
    truncateEscaped(stem.split("").map(escapeName), maxLength - digest.length) +
    digest +
    suffix
  );
}

/**
 * The inverse of `toPhysicalName`. Returns `undefined` if the name is hashed or was not generated
 * by SpanMQ.
 */
export function decodePhysicalName(text: string): DecodedName | undefined {
  const [, encodedNetwork = "", encodedBroker = "", kind = "", encoded = "", suffix = ""] =
    physicalNamePattern.exec(text) ?? [];
  const stem = encoded.replace(
    /-|_(?:([_-])|x([0-9a-f]{1,4})_)/g,
    (_, escaped?: string, code?: string) =>
      code === undefined ? (escaped ?? ".") : String.fromCharCode(Number.parseInt(code, 16)),
  );
  // Accept only the spelling that `toPhysicalName` produces. This also rules out hashed names.
  const isCanonical = escapeName(stem) === encoded && (suffix !== "" || !isFifoName(stem));
  const [network, broker] = [decodeId(encodedNetwork), decodeId(encodedBroker)];
  const isValid = isCanonical && idPattern.test(network) && idPattern.test(broker);
  return isValid
    ? { network, broker: broker as BrokerId, kind: kind as PhysicalKind, name: stem + suffix }
    : undefined;
}

/** Whether this names a broker's queue for a destination or a subscription. It may be hashed. */
export function isConsumedQueueName(text: string): boolean {
  const kind = physicalNamePattern.exec(text)?.[3];
  return kind === "q" || kind === "s";
}

/**
 * Returns the start of every queue, topic, table, function and role name of a broker.
 * Encoded ids contain no hyphen, so an IAM wildcard after this prefix matches no other broker.
 */
export function resourcePrefix(network: string, broker: string): string {
  return `spanmq-${encodeId(network)}-${encodeId(broker)}-`;
}

/**
 * Returns the name of a broker's stack. CloudFormation allows no underscores, so `-` in an id
 * becomes `--` and `_` becomes `---`. A single hyphen always separates the two ids.
 */
export function stackName(network: string, broker: string): string {
  const ids = [network, broker].map((id) => id.replaceAll("-", "--").replaceAll("_", "---"));
  return `spanmq-${ids.join("-")}`;
}

/** Writes `-` as `_` and `_` as `__`. This is reversible because ids never repeat a separator. */
export function encodeId(id: string): string {
  return id.replaceAll("_", "__").replaceAll("-", "_");
}

function decodeId(encoded: string): string {
  return encoded.replaceAll("_", "-").replaceAll("--", "_");
}

function escapeCodeUnit(unit: string): string {
  if (unit === ".") return "-";
  if (unit === "-" || unit === "_") return `_${unit}`;
  return `_x${unit.charCodeAt(0).toString(16)}_`;
}

/** For example, `a.b` becomes `a-b`, `a-b` becomes `a_-b`, and `a/b` becomes `a_x2f_b`. */
export function escapeName(text: string): string {
  return text.replace(/[^A-Za-z0-9]/g, escapeCodeUnit);
}

/** Joins as many whole escape sequences as fit. A partial one could decode as a different name. */
export function truncateEscaped(units: readonly string[], maxLength: number): string {
  let head = "";
  for (const unit of units) {
    if (head.length + unit.length > maxLength) break;
    head += unit;
  }
  return head;
}

/** Returns the name of a bridge's Lambda function and IAM role. */
export function getBridgeRoleName(network: string, broker: string, bridge: string): string {
  return `${resourcePrefix(network, broker)}bridge-${bridge}`;
}

/** Starts the name of every bucket for large messages. */
export const bodyBucketPrefix = "spanmq-bodies-";

/** The alias of a bridge's function that accepts management commands and nothing else. */
export const commandsAlias = "commands";
