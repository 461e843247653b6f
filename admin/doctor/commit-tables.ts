import type { AdminBroker } from "../brokers/broker.ts";
import { readConnections } from "../destinations/consumers.ts";
import type { DoctorFinding } from "../types/doctor.ts";

/** Compares the tables that a broker's gateways name in their consumers' heartbeats. */
export async function checkCommitTables(broker: AdminBroker): Promise<DoctorFinding> {
  const connections = (await readConnections(broker)).filter(({ commitTable }) => commitTable);
  const tables = [...Map.groupBy(connections, ({ commitTable }) => commitTable)].map(
    ([table, users]) =>
      `${table} (on ${[...new Set(users.map(({ client }) => client?.host))].join(", ")})`,
  );
  if (tables.length <= 1) return { result: "ok", message: "No two gateways use different tables." };
  return {
    result: "error",
    message:
      `Its gateways commit through different tables, so one can repeat another's commit: ` +
      `${tables.toSorted().join(" and ")}. Give them all the same --transaction-table, and then ` +
      'run "spanmq outbox send --table TABLE" for each table that they no longer use.',
  };
}
