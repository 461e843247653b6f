import type { NetworkInput } from "../../core/config/define-network.ts";

export function listNames(count: number, prefix = "b"): string[] {
  return Array.from({ length: count }, (_, index) => `${prefix}${index}`);
}

/** Links the first broker to each of the others. */
export function aHub(peers: number, prefix = "b"): NetworkInput {
  const ids = listNames(peers + 1, prefix);
  const links = ids
    .slice(1)
    .map((id, index) => ({ link: `${ids[0]} <-> ${id}`, name: `l${index}` }));
  return { ...withBrokers(ids), links };
}

export function aMesh(size: number): NetworkInput {
  const ids = listNames(size);
  const links = ids.flatMap((from, index) => ids.slice(index + 1).map((to) => `${from} <-> ${to}`));
  return { ...withBrokers(ids), links };
}

/** Each broker has its own account, which makes the policies as long as possible. */
function withBrokers(ids: readonly string[]): NetworkInput {
  const brokers = ids.map((id, index) => [
    id,
    { region: "ap-southeast-2", account: String(100_000_000_000 + index) },
  ]);
  return { network: "n", brokers: Object.fromEntries(brokers) };
}
