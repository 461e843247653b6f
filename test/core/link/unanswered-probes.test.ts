import { expect, test } from "vitest";
import {
  countWaitingProbes,
  getUnansweredProbes,
  tallyProbe,
} from "../../../core/link/unanswered-probes.ts";

/** A link whose probes of 60, 120 and 125 seconds have no answer. */
function createSilentLink(): Parameters<typeof tallyProbe>[0] {
  let link: Parameters<typeof tallyProbe>[0] = { answeredAt: 1_000 };
  for (const now of [60_000, 120_000, 125_000])
    link = { ...link, unanswered: tallyProbe(link, now, 60_000) };
  return link;
}

test.for([
  { rule: "every probe that SQS has counted", expected: 3 },
  { rule: "no probe that SQS may not count yet", readAt: 179_000, expected: 1 },
  { rule: "none once the peer has taken one", consumedUntil: 60_000, expected: 0 },
  { rule: "none if the queue holds fewer", messages: 2, expected: 0 },
  { rule: "none after an answer, which 0.13 may have stored", answeredAt: 60_000, expected: 0 },
])("subtracts $rule", (row) => {
  const { messages = 5, readAt = 185_000, consumedUntil = 1_000, answeredAt = 1_000 } = row;
  const tally = getUnansweredProbes({ ...createSilentLink(), answeredAt });
  expect(countWaitingProbes(tally, { messages, readAt, consumedUntil })).toBe(row.expected);
});
