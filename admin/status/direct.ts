import { viewRows } from "../../core/broker/state/rows.ts";
import { listDirectQueueKeys } from "../../core/config/direct.ts";
import type { AdminBroker } from "../shared/broker.ts";
import type { DirectQueue } from "../types/status.ts";

/** Reads where the broker's clients send the messages of each queue with the `direct` policy. */
export async function readDirectQueues({
  config,
  stateStore,
}: AdminBroker): Promise<DirectQueue[]> {
  const keys = listDirectQueueKeys(config);
  if (keys.length === 0) return [];
  const views = await viewRows(stateStore).list();
  const routes = new Map(views.map(({ id, value }) => [id, value.direct]));
  return keys.map((destination) => {
    const to = routes.get(destination);
    return { broker: config.broker, destination, ...(to && { to }) };
  });
}
