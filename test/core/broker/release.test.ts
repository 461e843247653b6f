import { describe, expect, test } from "vitest";
import {
  getPeerRelease,
  getSettledRelease,
  keepReleases,
  withCompletedUpgrade,
} from "../../../core/broker/release.ts";
import { release } from "../../../core/config/release.ts";
import { brokerId } from "../../../core/ids.ts";
import type { BrokerRecord } from "../../../core/model/records.ts";
import manifest from "../../../package.json" with { type: "json" };
import { aBrokerConfig } from "../../support/broker-config.ts";
import { hourMs } from "../../support/durations.ts";

const brokers = { us: { region: "us-east-1" }, eu: { region: "eu-west-1" } };
const config = aBrokerConfig({ network: "shop", brokers, links: ["us <-> eu"] }, "us");
const bare: BrokerRecord = { config, version: 1, keys: [], peerKeys: {} };
const now = 100 * hourMs;
const [previous, next] = [release - 1, release + 1];

function upgraded(from: number, to: number, settlesAt: number): BrokerRecord {
  return { ...bare, upgrade: { from, to, settlesAt } };
}

/** Does what the custom resource that stores the configuration does. */
function configure(replaced: BrokerRecord | undefined, after = config): BrokerRecord {
  return { ...bare, config: after, ...keepReleases(replaced, after) };
}

/** Does what a whole deployment does. */
function deploy(replaced: BrokerRecord | undefined, at: number): BrokerRecord {
  const configured = configure(replaced);
  return withCompletedUpgrade(configured, at) ?? configured;
}

/** Returns the settled release just before and at the end of the four hours that begin now. */
function listAroundSettling(record: BrokerRecord): number[] {
  return [-1, 0].map((ms) => getSettledRelease(record, now + 4 * hourMs + ms));
}

test("the release is the package's minor version", () => {
  expect(manifest.version).toMatch(new RegExp(`^0\\.${release}\\.`));
});

describe("a broker's settled release", () => {
  test("is this one at once for a new broker, and stays so in later deployments", () => {
    const created = deploy(undefined, now);
    expect(getSettledRelease(created, now)).toBe(release);
    expect(deploy(created, now + 1)).toEqual(created);
  });

  test("does not rise in an upgrade that has not reached the stack's last resource", () => {
    const configured = configure(configure(upgraded(previous, previous, 0)));
    expect(getSettledRelease(configured, now + 1_000 * hourMs)).toBe(previous);
  });

  test("rises four hours after the last resource, whatever is deployed meanwhile", () => {
    const record = deploy(deploy(upgraded(previous, previous, 0), now), now + hourMs);
    expect(listAroundSettling(record)).toEqual([previous, release]);
  });

  test("is 12 until then if the upgrade began at 0.13 or earlier", () => {
    expect(listAroundSettling(deploy(bare, now))).toEqual([12, release]);
  });

  test("waits for the second of two upgrades within four hours", () => {
    const record = deploy(upgraded(previous - 1, previous, now + hourMs), now);
    expect(listAroundSettling(record)).toEqual([previous - 1, release]);
  });

  test("forgets a later release that had settled before a downgrade", () => {
    expect(configure(upgraded(next, next + 1, now)).upgrade).toMatchObject({
      from: release,
      to: release,
    });
  });

  test("never exceeds the running code's, as in a rollback that is stuck", () => {
    expect(getSettledRelease(upgraded(release, next, now), now)).toBe(release);
  });

  test("forgets a release that is rolled back, so that its retry waits again", () => {
    const rolledBack = deploy(upgraded(release, next, now + hourMs), now);
    expect(rolledBack.upgrade).toMatchObject({ from: release, to: release });
  });

  test("still reaches this release if a second upgrade within four hours is rolled back", () => {
    const rolledBack = deploy(upgraded(previous, next, now + 4 * hourMs), now + hourMs);
    expect(listAroundSettling(rolledBack)).toEqual([previous, release]);
  });
});

describe("a peer's release", () => {
  const eu = brokerId("eu");
  const heard: BrokerRecord = { ...bare, peerReleases: { [eu]: release } };

  test("is 12 until the peer has replied", () => {
    expect(getPeerRelease(bare, eu)).toBe(12);
    expect(getPeerRelease(heard, undefined)).toBe(12);
  });

  test("outlasts a deployment, because the peer may be down", () => {
    expect(getPeerRelease(configure(heard), eu)).toBe(release);
  });

  test("is forgotten with the last link to the peer", () => {
    const unlinked = configure(heard, aBrokerConfig({ network: "shop", brokers }, "us"));
    expect(getPeerRelease(configure(unlinked), eu)).toBe(12);
  });
});
