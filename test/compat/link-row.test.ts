// A link's row tallies its unanswered probes. After a rollback, 0.13 reads and rewrites that row.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { linkRows } from "../../core/broker/state/rows.ts";
import { brokerId, linkId } from "../../core/ids.ts";
import { createLinkRecord, type LinkRecord } from "../../core/link/link.ts";
import { getUnansweredProbes } from "../../core/link/unanswered-probes.ts";
import { createMemoryStateStore } from "../support/memory/state-store.ts";
import { useRelease } from "./support/use-release.ts";

const previous = useRelease("0.13");
const link = linkId(brokerId("us"), "us-eu");
const unanswered = { since: 1_000, counted: 2, countedFrom: [240_000] };
const silent: LinkRecord = { ...createLinkRecord(link), answeredAt: 1_000, unanswered };

function loadReleased(path: string) {
  return import(pathToFileURL(join(previous, path)).href);
}

/** Stores the row with this code, changes it with that of 0.13, and reads its tally. */
async function rewrite(change: (record: LinkRecord) => { record: LinkRecord }) {
  const store = createMemoryStateStore();
  await linkRows(store).write(link, silent, undefined);
  const released = (await loadReleased("core/broker/state/rows.ts")).linkRows(store);
  const stored = await released.read(link);
  await released.write(link, change(stored.value).record, stored);
  return getUnansweredProbes((await linkRows(store).read(link))?.value as LinkRecord);
}

test("a probe of 0.13 keeps the tally, and so counts as a message", async () => {
  const { decideProbe } = await loadReleased("core/link/handshake.ts");
  expect(await rewrite((record) => decideProbe(record, link, 300, 240_000))).toEqual(unanswered);
});

test("a reply that 0.13 stores voids the tally", async () => {
  const { applyProbeReply } = await loadReleased("core/link/handshake.ts");
  const reply = { counter: 180_000, digest: "a" };
  const local = { digest: "a", peerLease: 300 };
  const tally = await rewrite((record) => applyProbeReply(record, link, reply, local, 181_000));
  expect(tally).toEqual({ since: 180_000, counted: 0, countedFrom: [] });
});

test("a row of 0.13 has no probes to subtract", async () => {
  const released = await loadReleased("core/link/link.ts");
  expect(getUnansweredProbes(released.createLinkRecord(link))).toMatchObject({ counted: 0 });
});
