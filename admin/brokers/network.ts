import { getQueueEndpoint } from "../../aws/addresses.ts";
import { createSqsClients } from "../../aws/clients/clients.ts";
import {
  type AwsOptions,
  checkInteger,
  invalidArgument,
  rejectAfter,
  resolveAwsSetup,
  SpanMqError,
} from "../../client/internal.ts";
import { describeFailure } from "../../core/error-text.ts";
import type { BrokerFilter, Listing, UnreachableBroker } from "../types/status.ts";
import { type AdminBroker, openBroker, refreshBroker } from "./broker.ts";
import { type QueueAccess, readQueue } from "./queues.ts";
import { isThrottled } from "./throttling.ts";

/** Locates one broker to manage. A broker in another account needs its own `credentials`. */
export interface AdminBrokerOptions extends AwsOptions {
  /** The broker's name in the network file. */
  readonly broker: string;
  /** Where this broker is deployed. It overrides the shared `region`. */
  readonly region: string;
}

/** Locates a network. Give either `broker` or `brokers`. */
export interface AdminOptions extends AwsOptions {
  /** The network's name in the network file. */
  readonly network: string;
  /** Any one broker, in `region`. It must be reachable, because it lists the others. */
  readonly broker?: string;
  /** The brokers to manage, instead of `broker`. None of them has to be reachable. */
  readonly brokers?: readonly AdminBrokerOptions[];
  /** A broker whose first response takes longer counts as unreachable. @default 5000 */
  readonly timeoutMs?: number;
}

/** Gives the admin operations access to the brokers of a network. */
export interface AdminNetwork {
  readonly name: string;
  readonly brokers: readonly { readonly broker: string; readonly region: string }[];
  readonly timeoutMs: number;
  /** Reads the broker's current configuration, or rejects within `timeoutMs`. */
  open(broker: string): Promise<AdminBroker>;
  /** Reaches the broker's queues without its table. */
  openQueues(broker: string): Promise<QueueAccess>;
  /** Formats a command that a warning suggests, with the caller's connection options. */
  formatCommand?(args: readonly string[]): string;
}

/** A broker that has responded once gets this many times `timeoutMs` for the rest of a listing. */
const listingTimeoutFactor = 3;

export async function openNetwork(options: AdminOptions): Promise<AdminNetwork> {
  const { broker = "", brokers, timeoutMs = 5_000, ...shared } = options;
  checkInteger("timeoutMs", timeoutMs, 1, 600_000);
  const opened = new Map<string, AdminBroker>();
  const locations = brokers?.length ? brokers : await discoverBrokers();

  async function discoverBrokers(): Promise<readonly AdminBrokerOptions[]> {
    const { config } = await withTimeout(
      openBroker({ ...shared, broker }),
      timeoutMs,
      `broker ${broker}`,
    );
    return config.brokers.map(({ id, region }) => ({ broker: id, region }));
  }

  async function open(name: string): Promise<AdminBroker> {
    const known = opened.get(name);
    const opening = known
      ? refreshBroker(known)
      : openBroker({ ...shared, ...findLocation(locations, name) });
    // A response that comes too late still prepares the next call.
    const remembered = opening.then((current) => {
      opened.set(name, current);
      return current;
    });
    return withTimeout(remembered, timeoutMs, `broker ${name}`);
  }

  async function openQueues(name: string): Promise<QueueAccess> {
    const setup = await resolveAwsSetup({ ...shared, ...findLocation(locations, name) });
    return { setup, sqs: createSqsClients(setup)(setup.region) };
  }

  return {
    name: options.network,
    brokers: locations.map((location) => ({ broker: location.broker, region: location.region })),
    timeoutMs,
    open,
    openQueues,
  };
}

/** Reads the brokers in parallel. One that fails or is too slow does not affect the others. */
export async function readBrokers<T>(
  network: AdminNetwork,
  { broker: only }: BrokerFilter,
  read: (broker: AdminBroker) => Promise<readonly T[]>,
): Promise<Listing<T>> {
  const locations = only === undefined ? network.brokers : [findLocation(network.brokers, only)];
  const unreachable: UnreachableBroker[] = [];
  const results = await Promise.all(
    locations.map(async ({ broker, region }) => {
      let opened: AdminBroker | undefined;
      try {
        opened = await network.open(broker);
        const timeoutMs = network.timeoutMs * listingTimeoutFactor;
        return await withTimeout(read(opened), timeoutMs, `broker ${broker}`);
      } catch (error) {
        const slow = isThrottled(error) || (await isOnlyLate(network, opened, error));
        unreachable.push({ broker, region, error: describeFailure(error), ...(slow && { slow }) });
        return [];
      }
    }),
  );
  return {
    items: results.flat(),
    unreachable: unreachable.sort((a, b) => a.broker.localeCompare(b.broker)),
  };
}

/** True if a reading timed out, although the broker's table has answered and its queues answer. */
async function isOnlyLate(
  { timeoutMs }: AdminNetwork,
  broker: AdminBroker | undefined,
  error: unknown,
): Promise<boolean> {
  const { code, name } = (error ?? {}) as { code?: string; name?: string };
  if (!broker || (code !== "BROKER_UNAVAILABLE" && name !== "TimeoutError")) return false;
  const { own } = broker.addresses;
  const reading = readQueue(broker, getQueueEndpoint(own, own.ingressQueue));
  return withTimeout(reading, timeoutMs, "the ingress queue").then(
    () => true,
    () => false,
  );
}

/** Returns the first broker that responds. */
export function openAnyBroker({ brokers, open }: AdminNetwork): Promise<AdminBroker> {
  return Promise.any(brokers.map(({ broker }) => open(broker))).catch(
    ({ errors }: AggregateError) => Promise.reject(errors[0]),
  );
}

/** Throws `BROKER_UNAVAILABLE` after the timeout. The work itself continues. */
export function withTimeout<T>(work: Promise<T>, timeoutMs: number, subject: string): Promise<T> {
  const text = `${subject} did not respond within ${timeoutMs / 1_000} s`;
  return rejectAfter(work, timeoutMs, () => new SpanMqError(text, { code: "BROKER_UNAVAILABLE" }));
}

function findLocation(locations: readonly AdminBrokerOptions[], name: string): AdminBrokerOptions {
  const location = locations.find(({ broker }) => broker === name);
  if (location) return location;
  const names = locations.map(({ broker }) => broker).join(", ");
  throw invalidArgument(`the network has no broker ${name}: use one of ${names}`);
}
