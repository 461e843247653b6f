import type { AppendResult, JournalSource } from "../../core/broker/standby/journal/append.ts";
import type { BrokerId } from "../../core/ids.ts";
import type { JobRecord } from "../../core/standby/jobs.ts";
import { createLogger } from "./powertools.ts";

/** Writes the standby function's logs, which never include message bodies. */
export interface StandbyObserver {
  appended(source: JournalSource, result: AppendResult): void;
  stepped(job: JobRecord | undefined): void;
}

export function createStandbyObserver(broker: BrokerId): StandbyObserver {
  const logger = createLogger("spanmq-standby", broker);
  return {
    appended({ primary, writer }, { deadLettered, failures }) {
      const undecodable = deadLettered + failures.length;
      if (undecodable > 0)
        logger.warn("undecodable journal records", { primary, writer, undecodable, deadLettered });
    },
    stepped(job) {
      if (!job) return;
      const { request, phase, destinations, why } = job;
      const fields = { jobId: request.id, primary: request.from, destinations, why };
      logger[why === undefined ? "info" : "warn"](`${request.job} ${phase}`, fields);
    },
  };
}
