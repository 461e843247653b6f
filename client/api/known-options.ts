import { distance } from "fastest-levenshtein";
import { findNearestName } from "../../core/config/validation/nearest-name.ts";
import { invalidArgument } from "../errors/errors.ts";
import type { SendOptions } from "../message/outgoing.ts";
import type { FailoverBroker, FailoverOptions } from "./failover.ts";
import type {
  BrowseOptions,
  ConnectOptions,
  ConsumeOptions,
  ReadyOptions,
  SubscribeOptions,
} from "./options.ts";
import type { SweepOptions, TransactionalOptions, TransactOptions } from "./transaction.ts";
import type { CloseOptions, ConsumeBatchOptions } from "./worker.ts";

const messageOptions = listKeys<SendOptions>({
  properties: true,
  correlationId: true,
  replyTo: true,
  type: true,
  priority: true,
  timeToLive: true,
  delayMs: true,
  delay: true,
  deliverAt: true,
  deduplicationId: true,
  groupId: true,
  groupSequence: true,
  fairGroup: true,
  userId: true,
  deliveryMode: true,
  subject: true,
  traceHeader: true,
  signal: true,
});
const consumerOptions = listKeys<ConsumeOptions & SubscribeOptions>({
  priority: true,
  selector: true,
  schema: true,
  prefetchSize: true,
  exclusive: true,
  noLocal: true,
  shared: true,
  concurrency: true,
  waitTimeSeconds: true,
  maxExtensionMs: true,
  handlerTimeout: true,
  rateLimit: true,
  signal: true,
});
/** `consumeBatch` removes these before the check. */
const batchOptions = listKeys<Omit<ConsumeBatchOptions, keyof ConsumeOptions>>({
  maxMessages: true,
  maxWaitMs: true,
  maxBytes: true,
});
const connectOptions = listKeys<ConnectOptions>({
  network: true,
  broker: true,
  region: true,
  credentials: true,
  env: true,
  clientID: true,
  clientName: true,
  lingerMs: true,
  onProblem: true,
  signal: true,
});
const failoverOptions = listKeys<Omit<FailoverOptions, keyof ConnectOptions>>({
  brokers: true,
  randomize: true,
  failback: true,
  rebalanceClusterClients: true,
  failbackDelayMs: true,
  healthCheckIntervalMs: true,
  healthCheckTimeoutMs: true,
  resendInDoubt: true,
  onMove: true,
});
const knownOptions = {
  connect: connectOptions,
  failover: [...connectOptions, ...failoverOptions],
  broker: listKeys<FailoverBroker>({ broker: true, region: true, credentials: true, env: true }),
  message: messageOptions,
  request: [...messageOptions, "timeout", "failOnDeadLetter"],
  consumer: consumerOptions,
  browse: listKeys<BrowseOptions>({ selector: true, maxMessages: true }),
  ready: listKeys<ReadyOptions>({ timeout: true, signal: true }),
  close: listKeys<CloseOptions>({ timeout: true }),
  transactional: listKeys<TransactionalOptions>({ table: true, connection: true, scope: true }),
  transact: listKeys<TransactOptions>({
    table: true,
    connection: true,
    id: true,
    sendTimeoutMs: true,
    storeResult: true,
    fingerprint: true,
  }),
  sweepOutbox: listKeys<SweepOptions>({
    table: true,
    connection: true,
    minAgeMs: true,
    signal: true,
  }),
};

/** @throws SpanMqError `INVALID_ARGUMENT` for an unknown option, unless it is `undefined`. */
export function checkOptions(kind: keyof typeof knownOptions, options: object | undefined): void {
  const more = kind === "consumer" ? `. consumeBatch adds ${batchOptions.join(", ")}` : "";
  checkKeys(kind, options, knownOptions[kind], more);
}

/** Like `checkOptions`, for a function that lists its own options with `listKeys`. */
export function checkKeys(
  kind: string,
  options: object | undefined,
  known: readonly string[],
  more = "",
): void {
  for (const [name, value] of Object.entries(options ?? {})) {
    if (value === undefined || known.includes(name)) continue;
    const nearest = findNearestOption(name, known);
    const advice = nearest ? `did you mean "${nearest}"? The` : "remove it. The";
    throw invalidArgument(
      `unknown ${kind} option ${JSON.stringify(name)}: ${advice} options are ` +
        `${known.join(", ")}${more}`,
    );
  }
}

/** Also finds `delayMs` for `delaySeconds`, and `groupId` for `MessageGroupId`. */
function findNearestOption(name: string, known: readonly string[]): string | undefined {
  const lower = name.toLowerCase();
  return (
    findNearestName(name, known, distance) ??
    known.find((each) => lower.endsWith(each.toLowerCase())) ??
    known.find((each) => lower.startsWith(each.slice(0, 5).toLowerCase()))
  );
}

/** For options that another release has stored, which may have ignored or added one. */
export function omitUnknownSendOptions(options: SendOptions): SendOptions {
  return Object.fromEntries(
    Object.entries(options).filter(([name]) => messageOptions.includes(name)),
  );
}

/** Takes a record so that the compiler notices a missing option. */
export function listKeys<T>(keys: Record<keyof T, true>): readonly string[] {
  return Object.keys(keys);
}
