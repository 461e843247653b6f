import type { Destination, DestinationKey } from "../destination/destination.ts";
import type { BrokerId } from "../ids.ts";
import { resolvePolicy, type StandbyPolicy, type StoredPolicy } from "../policy/policy.ts";
import { type DeclaredConsumer, isPlainConsumer } from "./declared-consumer.ts";

/** What every broker knows about a primary: a broker that has a standby for some destinations. */
export interface PrimaryConfig {
  readonly broker: BrokerId;
  /** All its policies, because a narrower one without a standby overrides a wider one. */
  readonly policies: readonly Pick<StoredPolicy, "destination" | "standby">[];
  /** The destinations of its declared consumers, which may not send receipts. */
  readonly declaredConsumers: readonly DestinationKey[];
  /** Those of them whose every entry is a worker or has SpanMQ's handler, and so sends receipts. */
  readonly receiptSenders?: readonly DestinationKey[];
  /** What a promotion would not recover. Only the stack of its standby sets this. */
  readonly notCovered?: readonly string[];
}

interface StandbyConfig {
  readonly primaries?: readonly PrimaryConfig[];
}

interface BrokerPolicies {
  readonly id: BrokerId;
  readonly destinationPolicies?: readonly StoredPolicy[];
  readonly consumers: readonly DeclaredConsumer[];
}

export function listPrimaries(brokers: readonly BrokerPolicies[]): readonly PrimaryConfig[] {
  return brokers
    .filter(({ destinationPolicies = [] }) => destinationPolicies.some(({ standby }) => standby))
    .map(({ id, destinationPolicies = [], consumers }) => ({
      broker: id,
      policies: destinationPolicies.map(({ destination, standby }) => ({
        destination,
        ...(standby && { standby }),
      })),
      ...describeConsumers(consumers),
    }));
}

export function describeConsumers(
  consumers: readonly DeclaredConsumer[],
): Pick<PrimaryConfig, "declaredConsumers" | "receiptSenders"> {
  const groups = [...Map.groupBy(consumers, ({ destination }) => destination as DestinationKey)];
  const receiptSenders = groups
    .filter(([, entries]) => !entries.some(isPlainConsumer))
    .map(([key]) => key);
  return {
    declaredConsumers: groups.map(([key]) => key),
    ...(receiptSenders.length > 0 && { receiptSenders }),
  };
}

/** Whether the network file says that every consumer of a destination at `primary` sends receipts. */
export function sendsReceipts({ primaries }: StandbyConfig, primary: string, key: string): boolean {
  const senders = primaries?.find(({ broker }) => broker === primary)?.receiptSenders;
  return senders?.includes(key as DestinationKey) ?? false;
}

/** Returns the standby that protects a destination at `primary`, if there is one. */
export function findStandby(
  { primaries }: StandbyConfig,
  primary: BrokerId,
  destination: Destination,
): StandbyPolicy | undefined {
  const policies = primaries?.find(({ broker }) => broker === primary)?.policies;
  return policies && resolvePolicy(policies, destination).standby;
}

/** Whether clients at `primary` copy a destination's messages to its standby themselves. */
export function hasSyncStandby(
  config: StandbyConfig,
  primary: BrokerId,
  destination: Destination,
): boolean {
  return findStandby(config, primary, destination)?.mode === "sync";
}

/** Lists the brokers that keep copies of a destination, for any primary. */
export function listStandbysFor(config: StandbyConfig, destination: Destination): BrokerId[] {
  return (config.primaries ?? []).flatMap(
    ({ broker }) => findStandby(config, broker, destination)?.broker ?? [],
  );
}

/** Lists the brokers that keep copies for `primary`. */
export function listStandbysOf({ primaries }: StandbyConfig, primary: BrokerId): BrokerId[] {
  const policies = primaries?.find(({ broker }) => broker === primary)?.policies ?? [];
  return [...new Set(policies.flatMap(({ standby }) => (standby ? [standby.broker] : [])))];
}

/** Lists the brokers for which `standby` keeps copies. */
export function listPrimariesOf(config: StandbyConfig, standby: BrokerId): BrokerId[] {
  return (config.primaries ?? [])
    .map(({ broker }) => broker)
    .filter((primary) => listStandbysOf(config, primary).includes(standby));
}

interface WriterConfig extends StandbyConfig {
  readonly broker: BrokerId;
  readonly connectors: readonly { readonly from: BrokerId; readonly to: BrokerId }[];
}

/** Lists the journals that a broker writes to: its own, and those of the brokers it links to. */
export function listWrittenJournals(
  config: WriterConfig,
): { readonly primary: BrokerId; readonly standby: BrokerId }[] {
  const receivers = config.connectors.filter(({ from }) => from === config.broker);
  return [...new Set([config.broker, ...receivers.map(({ to }) => to)])].flatMap((primary) =>
    listStandbysOf(config, primary).map((standby) => ({ primary, standby })),
  );
}

/** Whether any broker of the network has a standby. */
export function hasStandbys({
  primaries,
}: {
  readonly primaries?: readonly PrimaryConfig[];
}): boolean {
  return primaries !== undefined && primaries.length > 0;
}
