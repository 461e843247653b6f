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
  { rule: "every probe that SQS has counted", certain: 3, possible: 0 },
  { rule: "no probe that SQS may not count yet", readAt: 179_000, certain: 1, possible: 2 },
  { rule: "no probe that may be in the control queue", maxTaken: 2, certain: 1, possible: 2 },
  { rule: "none once the peer has handled one", heardUntil: 60_000, certain: 0, possible: 3 },
  { rule: "none if the queue holds fewer", messages: 2, certain: 0, possible: 2 },
  { rule: "none after an answer", answeredAt: 60_000, certain: 0, possible: 0 },
])("subtracts $rule", ({ certain, possible, answeredAt = 1_000, ...row }) => {
  const tally = getUnansweredProbes({ ...createSilentLink(), answeredAt });
  const reading = { messages: 5, readAt: 185_000, heardUntil: 1_000, maxTaken: 0, ...row };
  expect(countWaitingProbes(tally, reading)).toEqual({ certain, possible });
});
