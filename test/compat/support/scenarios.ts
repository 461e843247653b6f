import { listVersionsSince, type Version } from "../../support/release.ts";
import type { Scenario } from "./scenario.ts";
import { directScenario } from "./since-0.3/direct.ts";
import { handoverScenario } from "./since-0.3/handover.ts";
import { journalScenario } from "./since-0.3/journal.ts";
import { largeScenario } from "./since-0.3/large.ts";
import { promotionScenario } from "./since-0.3/promotion.ts";
import { scheduledScenario } from "./since-0.3/scheduled.ts";
import { cancellationScenario } from "./since-0.4/cancellation.ts";
import { durableJournalScenario, durablePromotionScenario } from "./since-0.4/durables.ts";
import { homeMoveScenario, homeScenario } from "./since-0.4/homes.ts";
import { sharedScenario } from "./since-0.4/shared.ts";
import { entryScenario } from "./since-0.5/entries.ts";
import { stableIdScenario } from "./since-0.5/stable-ids.ts";
import { transactionScenario } from "./since-0.5/transactions.ts";
import { editionScenario } from "./since-0.6/edition.ts";
import { gatewayScenario } from "./since-0.6/gateway.ts";
import { transactScenario } from "./since-0.6/transact.ts";
import { commitScenario } from "./since-0.7/commits.ts";
import { exhaustedScenario } from "./since-0.7/exhausted.ts";
import { pauseScenario } from "./since-0.7/pause.ts";
import { resultScenario } from "./since-0.7/results.ts";
import { echoScenario } from "./since-0.8/echoes.ts";
import { failureScenario } from "./since-0.8/failures.ts";
import { subscriptionPauseScenario } from "./since-0.8/subscription-pause.ts";
import { directStandbyScenario } from "./since-0.9/direct-standby.ts";
import { subscriptionScenario } from "./since-0.9/subscriptions.ts";
import { failoverScenario } from "./since-0.10/failover.ts";
import { linkStandbyScenario } from "./since-0.10/link-standby.ts";
import { sharedEventScenario } from "./since-0.10/shared-events.ts";
import { automaticFailoverScenario } from "./since-0.11/automatic-failover.ts";
import { historyScenario } from "./since-0.11/history.ts";
import {
  stoppedBacklogScenario,
  stoppedCountScenario,
  stoppedRecentScenario,
  stoppedRefusalScenario,
  stoppedScanScenario,
} from "./since-0.11/stopped-jobs.ts";
import { undeployedScenario } from "./since-0.11/undeployed.ts";
import { largePageScenario } from "./since-0.12/large-page.ts";
import { recopiedScenario } from "./since-0.12/recopied.ts";
import { sqsEndpointScenario } from "./since-0.12/sqs-endpoint.ts";
import { standbyTrialScenario } from "./since-0.12/standby-trial.ts";
import { commitTableScenario } from "./since-0.13/commit-table.ts";
import { handlerErrorScenario } from "./since-0.13/handler-errors.ts";
import { newStandbyScenario } from "./since-0.13/new-standby.ts";
import { oldLetterScenario } from "./since-0.13/old-letters.ts";
import { renewalScenario } from "./since-0.13/renewals.ts";
import { sidecarScenario } from "./since-0.13/sidecar.ts";
import {
  cancelledJobScenario,
  endedJobScenario,
  resumedJobScenario,
  sharedJobScenario,
} from "./since-0.13/stopped-jobs.ts";
import { largeCommitScenario } from "./since-0.14/large-commit.ts";
import { movedCopyScenario } from "./since-0.14/moved-copy.ts";
import { pendingMarkerScenario } from "./since-0.14/pending-markers.ts";
import { pausedJobScenario } from "./since-0.14/stopped-pause.ts";

const since03 = [
  journalScenario,
  promotionScenario,
  scheduledScenario,
  largeScenario,
  directScenario,
  handoverScenario,
];
const since04 = [
  homeScenario,
  homeMoveScenario,
  sharedScenario,
  durableJournalScenario,
  durablePromotionScenario,
  cancellationScenario,
];
const since05 = [transactionScenario, entryScenario, stableIdScenario];
const since06 = [transactScenario, editionScenario, gatewayScenario];
const since07 = [pauseScenario, commitScenario, resultScenario, exhaustedScenario];
const since08 = [subscriptionPauseScenario, failureScenario, echoScenario];
const since09 = [subscriptionScenario, directStandbyScenario];
const since010 = [sharedEventScenario, failoverScenario, linkStandbyScenario];
const since011 = [
  automaticFailoverScenario,
  undeployedScenario,
  historyScenario,
  stoppedCountScenario,
  stoppedBacklogScenario,
  stoppedScanScenario,
];
const since012 = [
  stoppedRefusalScenario,
  stoppedRecentScenario,
  sqsEndpointScenario,
  recopiedScenario,
  standbyTrialScenario,
  largePageScenario,
];
const since013 = [
  endedJobScenario,
  cancelledJobScenario,
  resumedJobScenario,
  sharedJobScenario,
  renewalScenario,
  newStandbyScenario,
  sidecarScenario,
  handlerErrorScenario,
  oldLetterScenario,
  commitTableScenario,
];
const since014 = [pausedJobScenario, pendingMarkerScenario, movedCopyScenario, largeCommitScenario];

const addedByVersion: Partial<Record<Version, readonly Scenario[]>> = {
  "0.3": since03,
  "0.4": since04,
  "0.5": since05,
  "0.6": since06,
  "0.7": since07,
  "0.8": since08,
  "0.9": since09,
  "0.10": since010,
  "0.11": since011,
  "0.12": since012,
  "0.13": since013,
  "0.14": since014,
};

/** The scenarios that each release can run. */
export const scenariosByVersion = Object.fromEntries(
  listVersionsSince("0.1").map((version, index, versions) => [
    version,
    versions
      .slice(0, index + 1)
      .flatMap((each) => addedByVersion[each] ?? [])
      .filter(({ lastVersion = version }) => versions.indexOf(lastVersion) >= index),
  ]),
) as Record<Version, Scenario[]>;

/** Lists the scenarios of a release that the current code can also start. */
export function listRepeatableScenarios(version: Version): Scenario[] {
  return scenariosByVersion[version].filter(({ startsOnlyInRelease }) => !startsOnlyInRelease);
}
