// The passes that a promotion makes over its topics, and the pages that each of them reads.

import { getWaits, recentPassMs } from "../../../config/standby-waits.ts";
import { isFifoName } from "../../../destination/fifo.ts";
import { getPassStartTime, type LatePass } from "../../../standby/late-copies.ts";
import { getExpiryTime, getPageNumber } from "../../../standby/layout.ts";
import { allPages, listCopiedPages, type PageRange } from "../journal/list-pages.ts";
import { getBookmark } from "./bookmarks.ts";
import { listUnsettledPages } from "./survey-topics.ts";
import { mayNeedSince, type PromoteJob, type TopicPass } from "./topic-scan.ts";
import type { Recovery, Topic } from "./topics.ts";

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

/**
 * Reads the pages that got a copy in a standard topic's last ten minutes, because those are all that
 * an up-to-date subscriber lacks. The minutes end at the topic's newest copy, since the primary may
 * have failed long ago. The newest page comes first, because the fold may just have stored a day of
 * them. A FIFO topic is left out, because its recent copies would overtake older ones.
 */
export function planRecentPass(job: PromoteJob): TopicPass {
  return {
    bookmark: {
      read: () => job.state.recentPass ?? {},
      write: (recentPass) => job.updateState({ recentPass }),
    },
    countsOnlySent: true,
    selectPages({ destination, index }) {
      if (isFifoName(destination)) return noPages;
      const copied = index?.recentPages ?? [];
      const newestAt = copied.reduce((newest, { at }) => Math.max(newest, at), 0);
      const recent = copied.filter(({ at }) => at >= newestAt - recentPassMs);
      return { ...allPages, pages: recent.map(({ page }) => page), isNewestFirst: true };
    },
  };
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
