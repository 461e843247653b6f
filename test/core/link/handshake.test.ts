import { describe, expect, test } from "vitest";
import { brokerId, linkId } from "../../../core/ids.ts";
import { applyProbeReply, decideProbe, evaluateHello } from "../../../core/link/handshake.ts";
import { createLinkRecord, isPeerUnavailable, type LinkRecord } from "../../../core/link/link.ts";
import type { Hello } from "../../../core/message/hello.ts";
import { aLinkFrom } from "../../support/a-connector.ts";

const link = linkId(brokerId("a"), "to-b");

function aLink(fields: Partial<LinkRecord> = {}): LinkRecord {
  return { ...createLinkRecord(link), ...fields };
}

const started = aLink({ state: "started", answeredAt: 1_000 });
const lease = 10;

describe("isPeerUnavailable with a peerLease of ten seconds", () => {
  test.for([
    { rule: "is true before the first probe", record: undefined, now: 0, away: true },
    {
      rule: "is true if the peer never responded",
      record: aLink({ probedAt: 900 }),
      now: 1_000,
      away: true,
    },
    { rule: "is false within the lease", record: started, now: 10_999, away: false },
    { rule: "is true once the lease expires", record: started, now: 11_000, away: true },
  ])("$rule", ({ record, now, away }) => {
    expect(isPeerUnavailable(record, lease, now)).toBe(away);
  });
});

describe("decideProbe", () => {
  test.for([
    {
      rule: "a new link waits for its peer",
      stored: undefined,
      now: 5,
      state: "waiting for peer",
      becameUnavailable: false,
    },
    {
      rule: "a started link stays started",
      stored: started,
      now: 2_000,
      state: "started",
      becameUnavailable: false,
    },
    {
      rule: "a link waits for its peer after the lease expires",
      stored: started,
      now: 11_000,
      state: "waiting for peer",
      becameUnavailable: true,
    },
    {
      rule: "lease expiry is reported only once",
      stored: { ...started, state: "waiting for peer" as const },
      now: 12_000,
      state: "waiting for peer",
      becameUnavailable: false,
    },
    {
      rule: "the lease also expires when configurations differ",
      stored: { ...started, state: "configuration differs" as const },
      now: 11_000,
      state: "waiting for peer",
      becameUnavailable: true,
    },
  ])("$rule", ({ stored, now, state, becameUnavailable }) => {
    const decided = decideProbe(stored, link, lease, now);
    expect(decided).toMatchObject({ becameUnavailable, record: { link, state, probedAt: now } });
  });
});

describe("applyProbeReply at 1500", () => {
  test.for([
    {
      rule: "starts the link and records its lag on the first response",
      stored: aLink({ probedAt: 1_000 }),
      counter: 1_000,
      digest: "same",
      expected: { cameUp: true, record: { state: "started", answeredAt: 1_000, lag: 500 } },
    },
    {
      rule: "brings the link up but flags a different configuration digest",
      stored: aLink(),
      counter: 1_000,
      digest: "other",
      expected: { cameUp: true, record: { state: "configuration differs" } },
    },
    {
      rule: "keeps the state on later responses",
      stored: started,
      counter: 1_200,
      digest: "same",
      expected: { cameUp: false, record: { state: "started", answeredAt: 1_200, lag: 300 } },
    },
    {
      rule: "restarts the link after a lease expiry that no probe noticed",
      stored: { ...started, answeredAt: 1_500 - 1_000 * lease },
      counter: 1_200,
      digest: "same",
      expected: { cameUp: true, record: { state: "started", answeredAt: 1_200 } },
    },
    {
      rule: "ignores an outdated response",
      stored: started,
      counter: 999,
      digest: "other",
      expected: { cameUp: false, record: started },
    },
    {
      rule: "accepts a repeated response",
      stored: started,
      counter: 1_000,
      digest: "same",
      expected: { cameUp: false, record: { state: "started", answeredAt: 1_000 } },
    },
    {
      rule: "clears the mismatch when the digests agree again",
      stored: { ...started, state: "configuration differs" as const },
      counter: 1_300,
      digest: "same",
      expected: { cameUp: false, record: { state: "started" } },
    },
    {
      rule: "reports zero lag if the clock went back",
      stored: aLink(),
      counter: 9_000,
      digest: "same",
      expected: { record: { lag: 0 } },
    },
  ])("$rule", ({ stored, counter, digest, expected }) => {
    expect(
      applyProbeReply(
        stored,
        link,
        { counter, digest },
        { digest: "same", peerLease: lease },
        1_500,
      ),
    ).toMatchObject(expected);
  });
});

describe("evaluating a hello on b", () => {
  const connectors = [aLinkFrom("a", "b"), aLinkFrom("b", "a")];
  const hello = (fields: Partial<Hello> = {}): Hello => ({
    link,
    from: brokerId("a"),
    to: brokerId("b"),
    digest: "d",
    advisoryFilter: [],
    keys: [],
    counter: 5,
    ...fields,
  });
  test.for([
    {
      rule: "accepts an incoming connector",
      hello: hello(),
      stored: undefined,
      expected: "accept",
    },
    { rule: "accepts a repeated hello", hello: hello(), stored: hello(), expected: "accept" },
    {
      rule: "accepts a newer hello",
      hello: hello({ counter: 6 }),
      stored: hello(),
      expected: "accept",
    },
    {
      rule: "ignores an older hello",
      hello: hello({ counter: 4 }),
      stored: hello(),
      expected: "older",
    },
    {
      rule: "ignores an unconfigured connector",
      hello: hello({ link: linkId(brokerId("a"), "other") }),
      stored: undefined,
      expected: "unknown-connector",
    },
    {
      rule: "ignores a sender that does not own the link",
      hello: hello({ from: brokerId("c") }),
      stored: undefined,
      expected: "unknown-connector",
    },
    {
      rule: "ignores b's own outgoing connector",
      hello: hello({ link: linkId(brokerId("b"), "to-a"), from: brokerId("b") }),
      stored: undefined,
      expected: "unknown-connector",
    },
  ])("$rule", ({ hello: received, stored, expected }) => {
    const verdict = evaluateHello(received, brokerId("b"), connectors, stored);
    expect(verdict.verdict === "ignore" ? verdict.why : verdict.verdict).toBe(expected);
  });
});
