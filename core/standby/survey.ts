// A topic's *survey* lists the pages in which a subscription may lack an event, so that a promotion
// need not read the others. Receipts are never withdrawn, so only a new copy can add such a page.

import * as z from "zod";
import { surveyMarginMs } from "../config/standby-waits.ts";
import { parseJson } from "../message/wire/text.ts";

const surveySchema = z.object({
  version: z.literal(1),
  /** It does not cover the copies that were folded after this time. */
  at: z.number(),
  /** By tag, the `madeAt` of each subscription that it covers. */
  covered: z.record(z.string(), z.number()),
  /** The pages in which one of them lacked an event. */
  lacking: z.array(z.int()),
  /** The pages that it had no time to read. */
  unread: z.array(z.int()),
});
export type Survey = Readonly<z.output<typeof surveySchema>>;

interface Subscriber {
  readonly tag: string;
  readonly madeAt: number;
}

/** A survey that is missing or unreadable covers nothing, which only makes a promotion read more. */
export function parseSurvey(text = ""): Survey {
  const empty = { version: 1, at: 0, covered: {}, lacking: [], unread: [] } satisfies Survey;
  return surveySchema.safeParse(parseJson(text)).data ?? empty;
}

/** Returns the time after which a new copy can be one that the survey has not checked for everyone. */
export function findUnsurveyedTime(survey: Survey, subscribers: readonly Subscriber[]): number {
  const times = subscribers.map(({ tag, madeAt }) =>
    madeAt >= (survey.covered[tag] ?? Infinity) ? survey.at : madeAt,
  );
  return Math.min(...times) - surveyMarginMs;
}

export function listCovered(subscribers: readonly Subscriber[]): Survey["covered"] {
  return Object.fromEntries(subscribers.map(({ tag, madeAt }) => [tag, madeAt]));
}

/** Whether a subscription has ended or begun again, so that it no longer lacks what it did. */
export function hasLostSubscriber(survey: Survey, subscribers: readonly Subscriber[]): boolean {
  const covered = listCovered(subscribers);
  return Object.entries(survey.covered).some(([tag, madeAt]) => covered[tag] !== madeAt);
}
