import type { Consumer, Send, VirtualScenario } from "./scenario.ts";

/** A message that a consumer received, or that is still in a target queue. */
export interface Copy extends Consumer {
  readonly body: string;
}

/**
 * Describes each message of which a target queue has too few or too many copies. Each entry of
 * `drainNotParked` permits one more copy of that body.
 */
export function findWrongCounts(
  scenario: VirtualScenario,
  copies: readonly Copy[],
  drainNotParked: readonly string[] = [],
): string[] {
  const sends = scenario.steps.filter((step) => step.step === "send");
  return scenario.rule.targets.flatMap(({ queue, colour }) =>
    sends.flatMap((send) =>
      send.bodies.flatMap((body) => {
        const holders = copies
          .filter((copy) => copy.destination === queue && copy.body === body)
          .map(({ at }) => at);
        const isWanted = colour === undefined || colour === send.colour;
        const repeats = drainNotParked.filter((each) => each === body).length;
        const isCorrect = isWanted
          ? hasOneCopy(scenario, send, queue, holders, repeats)
          : holders.length === 0;
        return isCorrect ? [] : [`${body}, sent at ${send.at}, reached ${queue} at [${holders}]`];
      }),
    ),
  );
}

/** A networked queue is one queue for all brokers. Otherwise, each broker has its own. */
function hasOneCopy(
  scenario: VirtualScenario,
  send: Send,
  queue: string,
  holders: readonly string[],
  repeats: number,
): boolean {
  if (scenario.networked !== "source") return holders.length >= 1 && holders.length <= 1 + repeats;
  return (
    holders.length <= new Set(holders).size + repeats &&
    holders.every((at) => scenario.owners.includes(at)) &&
    listRequiredHolders(scenario, send, queue).every((at) => holders.includes(at))
  );
}

/** A message that is not broadcast may stop at the first broker that copies it. */
function listRequiredHolders(
  { rule, consumers, owners }: VirtualScenario,
  send: Send,
  queue: string,
): readonly string[] {
  if (!rule.isBroadcast) return owners.includes(send.at) ? [send.at] : owners;
  return consumers.filter(({ destination }) => destination === queue).map(({ at }) => at);
}
