// Refuses a `standby` that the file states, but that other policies silently turn off.

import type { PolicyEntries, PolicyEntry } from "../defaults.ts";
import { expandPolicy, normalizeDestination } from "../expand.ts";
import type { Network, StandbyLink } from "../network.ts";
import { protectsAnything } from "../protection.ts";
import { type ConfigFault, describePath, invalidValue } from "./fault.ts";

/** Refuses a broker's policy that replaces one of `defaults`, and so loses its standby. */
export function validateOverriddenStandbys(all: PolicyEntries): ConfigFault[] {
  return [...all.values()].flatMap((entries) =>
    entries
      .filter(({ isOverridden }) => isOverridden)
      .filter(({ policy, writtenKeys }) => policy.standby && writtenKeys.includes("standby"))
      .flatMap((replaced) => findLostStandby(replaced, entries)),
  );
}

/** Refuses a link's `standby` if exemptions leave it nothing to protect. */
export function validateUnusedStandbys(
  network: Network,
  links: readonly StandbyLink[],
): ConfigFault[] {
  return links
    .filter((link) => !protectsAnything(network, link))
    .map(({ index, mode }) =>
      invalidValue(
        ["links", index, "standby"],
        mode,
        'protects nothing, because policies override it for every queue and topic. "standby": ' +
          "false also applies to narrower policies. Remove the widest exemptions or this key, " +
          'or see "Protect single destinations" in docs/operations/standby-cases.md',
      ),
    );
}

function findLostStandby(replaced: PolicyEntry, entries: readonly PolicyEntry[]): ConfigFault[] {
  const key = normalizeDestination(replaced.policy.destination);
  // A broker's own entries come first.
  const own = entries.find(({ policy }) => normalizeDestination(policy.destination) === key);
  if (!own || own.writtenKeys.includes("standby")) return [];
  if (serializeStandby(own) === serializeStandby(replaced)) return [];
  const problem =
    `replaces ${describePath(replaced.path)}, and so loses its standby. Repeat \`standby\` in ` +
    'this policy, or write "standby": false';
  return [invalidValue([...own.path, "destination"], own.policy.destination, problem)];
}

function serializeStandby({ policy }: PolicyEntry): string | undefined {
  return JSON.stringify(expandPolicy(policy).standby);
}
