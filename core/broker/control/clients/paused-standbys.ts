import { isOutranked } from "../../../ownership/exclusive.ts";
import type { StateStore } from "../../../ports/state.ts";
import { buildClientPresence } from "../../../presence/consumers.ts";
import type { ConnectionState, StoppedConsumer } from "../../../presence/presence.ts";
import { viewRows } from "../../state/rows.ts";

/**
 * Marks each paused exclusive consumer that does not own its queue, so that it cannot become the
 * owner. The mark stays until the consumer resumes.
 *
 * A consumer has one rank for all its queues. It keeps that rank if it owns one of them, or if it
 * reads a pattern, which has no view.
 */
export async function markPausedStandbys(
  stateStore: StateStore,
  stored: ConnectionState | undefined,
  reported: ConnectionState,
): Promise<ConnectionState> {
  if (!reported.stopped) return reported;

  async function standsBy({ consumer, state }: StoppedConsumer): Promise<boolean> {
    if (stored?.stopped?.some((stop) => stop.consumer === consumer && stop.standsBy)) return true;
    const consumers = reported.consumers.filter(
      ({ id, exclusive }) => id === consumer && exclusive,
    );
    if (state !== "paused" || consumers.length === 0) return false;
    for (const { destination, ownQueue } of buildClientPresence({ ...reported, consumers }, 0)) {
      const view = await viewRows(stateStore).read(destination);
      if (!view || !isOutranked(view.value.candidates, ownQueue)) return false;
    }
    return true;
  }

  const stopped: StoppedConsumer[] = [];
  for (const stop of reported.stopped)
    stopped.push((await standsBy(stop)) ? { ...stop, standsBy: true } : stop);
  return { ...reported, stopped };
}
