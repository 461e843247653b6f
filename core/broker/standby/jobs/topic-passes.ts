// The passes that a promotion makes over its topics, and the pages that each of them reads.

import { getWaits, recentPassMs } from "../../../config/standby-waits.ts";
import { isFifoName } from "../../../destination/fifo.ts";
import { getPassStartTime, type LatePass } from "../../../standby/late-copies.ts";
import { getExpiryTime, getPageNumber } from "../../../standby/layout.ts";
import { findUnsurveyedTime } from "../../../standby/survey.ts";
import { allPages, listCopiedPages, type PageRange } from "../journal/list-pages.ts";
import { getBookmark } from "./bookmarks.ts";
import type { ScanRange } from "./retained.ts";
import { listUnsettledPages, readSurvey } from "./survey-topics.ts";
import { mayNeedSince, type PromoteJob, type TopicPass } from "./topic-scan.ts";
import type { Recovery, Topic } from "./topics.ts";

/** A subscriber that is further behind would hold up the recent events of the later topics. */
const maxEarlyOldPages = 32;
/** Scheduled events change many old pages. An up-to-date subscriber lacks events only in the latest. */
const maxEarlyChangedPages = 10;
const noPages: PageRange = { ...allPages, pages: [] };

/** Reads every page in which a subscription may lack an event, however old it is. */
export function planWholePass(job: PromoteJob): TopicPass {
  return {
    bookmark: getBookmark(job),
    selectPages: async (topic) => ({
      ...allPages,
      pages: await listUnsettledPages(job.context, topic),
    }),
  };
}

/** Reads only the pages whose copies may lack receipts, because only those can refuse a promotion. */
export function planCountPass(job: PromoteJob): TopicPass {
  return {
    bookmark: getBookmark(job),
    async selectPages(topic) {
      const lastPages = topic.subscribers
        .filter((recovery) => mayNeedSince(job, topic.destination, recovery))
        .flatMap((recovery) => findLastUnsurePage(job, topic, recovery) ?? []);
      if (lastPages.length === 0) return noPages;
      const pages = await listUnsettledPages(job.context, topic);
      return { firstPage: 0, lastPage: Math.max(...lastPages), pages };
    },
  };
}

/** Returns `undefined` if the subscription has sent receipts for as long as it has copies. */
function findLastUnsurePage(
  { record }: PromoteJob,
  { index }: Topic,
  { isDeclared, tag, madeAt, receiptsSince = Infinity }: Recovery,
): number | undefined {
  if (isDeclared) return getPageNumber(index?.firstReceipts?.[tag] ?? Infinity);
  return receiptsSince > Math.max(madeAt, getExpiryTime(record.startedAt)) ? Infinity : undefined;
}

/** Reads the recent pages, and the older ones in which the survey has found an open event, if few. */
export function planEarlyPass(job: PromoteJob): TopicPass {
  return {
    bookmark: {
      read: () => job.state.earlyPass ?? {},
      write: (earlyPass) => job.updateState({ earlyPass }),
    },
    countsOnlySent: true,
    isEarly: true,
    selectPages: (topic) => selectRecentPages(job, topic, { isEarly: true }),
  };
}

export function planRecentPass(job: PromoteJob): TopicPass {
  return {
    bookmark: {
      read: () => job.state.recentPass ?? {},
      write: (recentPass) => job.updateState({ recentPass }),
    },
    countsOnlySent: true,
    selectPages: (topic) => selectRecentPages(job, topic),
  };
}

/**
 * Selects the unsettled pages that got a copy in a standard topic's last ten minutes, because those
 * are all that an up-to-date subscriber lacks. The minutes end at the topic's newest copy, since the
 * primary may have failed long ago. The newest page comes first, because the fold may just have stored
 * a day of them. A FIFO topic is left out, because its recent copies would overtake older ones.
 *
 * @param options.isEarly It adds the older pages that the survey names, if they are few. Of the other
 * older pages, it keeps only those that changed last.
 */
async function selectRecentPages(
  { context }: PromoteJob,
  topic: Topic,
  { isEarly = false } = {},
): Promise<ScanRange> {
  if (isFifoName(topic.destination)) return noPages;
  const survey = await readSurvey(context, topic);
  const unsurveyedAt = findUnsurveyedTime(survey, topic.subscribers);
  const named = new Set([...survey.lacking, ...survey.unread]);
  const copied = topic.index?.recentPages ?? [];
  const newestAt = copied.reduce((newest, { at }) => Math.max(newest, at), 0);
  const since = newestAt - recentPassMs;
  const recent = copied
    .filter(({ page, at }) => at >= since && (at > unsurveyedAt || named.has(page)))
    .sort((a, b) => b.at - a.at || b.page - a.page)
    .map(({ page }) => page);
  if (!isEarly) return { ...allPages, pages: recent, isNewestFirst: true };
  const changed = recent.filter((page) => page < getPageNumber(since) && !named.has(page));
  const likely = new Set(recent).difference(new Set(changed.slice(maxEarlyChangedPages)));
  const old = new Set(survey.lacking).difference(likely);
  const pages = [...likely, ...(old.size <= maxEarlyOldPages ? old : [])];
  return { ...allPages, pages, isNewestFirst: true };
}

/** Reads the pages that have changed since the previous pass. */
export function planLatePass(job: PromoteJob, pass: LatePass): TopicPass {
  const after = getPassStartTime(pass, getWaits(job.context).receiptWaitMs);
  return {
    bookmark: getBookmark(job),
    selectPages: async ({ keys, index }) => ({
      ...allPages,
      pages: await listCopiedPages(job.context, keys, index, after),
    }),
  };
}
