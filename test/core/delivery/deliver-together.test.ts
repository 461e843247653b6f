import { expect, test } from "vitest";
import type { Audit } from "../../../core/delivery/audit.ts";
import { deliverInTurn, deliverTogether } from "../../../core/delivery/deliver-together.ts";
import type { SendResult } from "../../../core/ports/send.ts";
import { accepted, inDoubt, rejected } from "../../support/dispatch-harness.ts";
import { createMemoryAudit } from "../../support/memory/audit.ts";

interface Case {
  readonly rule: string;
  readonly send: SendResult;
  /** The call that misbehaves, and its key. */
  readonly fault?: `${"claim times out" | "claim is repeated" | "release fails"} ${string}`;
  readonly done?: string;
  readonly timeChecks?: number;
  readonly sent: string;
  /** The state of the claims of a, b and c afterwards. */
  readonly claims: string;
  readonly unfinished?: string;
}

const throttled = rejected("throttled");

test.for<Case>([
  {
    rule: "settles what the target accepts",
    send: accepted,
    sent: "abc",
    claims: "done done done",
  },
  {
    rule: "releases what the target rejects",
    send: throttled,
    sent: "abc",
    claims: "- - -",
    unfinished: "",
  },
  {
    rule: "opens the claims after a timeout",
    send: inDoubt,
    sent: "abc",
    claims: "open open open",
    unfinished: "abc",
  },
  {
    rule: "keeps the claims before a failed release",
    send: throttled,
    fault: "release fails b",
    sent: "abc",
    claims: "open open -",
    unfinished: "ab",
  },
  {
    rule: "claims nothing after a claim that times out",
    send: accepted,
    fault: "claim times out b",
    sent: "a",
    claims: "done claimed -",
  },
  {
    rule: "keeps the claims before one that times out",
    send: throttled,
    fault: "claim times out c",
    sent: "ab",
    claims: "open open claimed",
    unfinished: "ab",
  },
  {
    rule: "recognizes a claim that the SDK repeated",
    send: accepted,
    fault: "claim is repeated b",
    sent: "abc",
    claims: "done done done",
  },
  {
    rule: "sends nothing if the first message is a duplicate",
    send: accepted,
    done: "a",
    sent: "",
    claims: "done - -",
    unfinished: "",
  },
  {
    rule: "stops claiming when time runs out",
    send: accepted,
    timeChecks: 1,
    sent: "ab",
    claims: "done done -",
  },
])("deliverTogether $rule", async ({ send, fault, done, timeChecks = 9, ...expected }) => {
  const store = createMemoryAudit<string>();
  if (done) await store.settle([{ key: done }], 0);
  const audit: Audit<string> = {
    ...store,
    claim: async (claims, now) => {
      const results = await store.claim(claims, now);
      if (fault === `claim is repeated ${claims[0]?.key}`) return store.claim(claims, now);
      if (fault !== `claim times out ${claims[0]?.key}`) return results;
      return [{ answer: "unknown", why: "timeout" }];
    },
    release: async (claims) =>
      fault === `release fails ${claims[0]?.key}` ? ["unreleased"] : store.release(claims),
  };
  const deliveries = [..."abc"].map((key) => ({ key, owner: key, plan: "park" }));
  let sent = "";
  let checks = 0;
  const result = await deliverTogether(
    {
      audit,
      attempt: "attempt",
      hasTimeLeft: () => checks++ < timeChecks,
      sendTogether: async (claimed) => {
        sent += joinKeys(claimed);
        return send;
      },
    },
    deliveries,
    0,
  );
  expect({
    rule: expected.rule,
    sent,
    claims: deliveries.map(({ key }) => store.records.get(key)?.state ?? "-").join(" "),
    unfinished: result.outcome === "unfinished" ? joinKeys(result.deliveries) : undefined,
  }).toEqual(expected);
});

function joinKeys(deliveries: readonly { readonly key: string }[]): string {
  return deliveries.map(({ key }) => key).join("");
}

test.for([
  { rule: "settles every message", sent: "abc", claims: "done done done" },
  { rule: "stops before a duplicate", done: "b", sent: "a", claims: "done done -" },
  {
    rule: "recognizes claims that the SDK repeated",
    isRepeated: true,
    sent: "abc",
    claims: "done done done",
  },
  { rule: "reports a failed settle", unsettled: "b", sent: "abc", claims: "done claimed done" },
])("deliverInTurn $rule", async ({ done, isRepeated, unsettled, sent, claims }) => {
  const store = createMemoryAudit<string>();
  if (done) await store.settle([{ key: done }], 0);
  const audit: Audit<string> = {
    ...store,
    claim: async (all, now) => {
      if (isRepeated) await store.claim(all, now);
      return store.claim(all, now);
    },
    settle: async (all, now) => {
      await store.settle(
        all.filter(({ key }) => key !== unsettled),
        now,
      );
      return all.map(({ key }) => (key === unsettled ? "unsettled" : "settled"));
    },
  };
  const deliveries = [..."abc"].map((key) => ({ key, owner: key, plan: "send" }));
  const delivered = { outcome: "delivered", sendResult: accepted, takenOver: false } as const;
  const results = await deliverInTurn(
    {
      audit,
      attempt: "attempt",
      hasTimeLeft: () => true,
      sendOne: async (delivery) => ({ ...delivered, delivery, settled: true }),
    },
    deliveries,
    0,
  );
  expect(results).toMatchObject(
    [...sent].map((key) => ({ delivery: { key }, settled: key !== unsettled })),
  );
  expect(deliveries.map(({ key }) => store.records.get(key)?.state ?? "-").join(" ")).toBe(claims);
});
