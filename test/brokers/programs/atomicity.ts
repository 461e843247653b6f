// The stronger rule of programs with atomic commits: a commit is whole or absent, whatever it threw.

import { isLasting, type Ledger, type Sent, type Work } from "./ledger.ts";
import { isTopic } from "./program.ts";

/**
 * Resolves work whose commit is in doubt. If one send has arrived, the others are owed. If none has,
 * although a queue would have kept it, the received messages are owed.
 */
export function inferOutcome(ledger: Ledger, work: Work): Work["outcome"] {
  if (work.outcome !== "in-doubt") return work.outcome;
  const sends = listSendsOfCommit(ledger, work);
  if (sends.some((sent) => hasArrived(ledger, sent))) return "confirmed";
  return sends.some(({ destination }) => !isTopic(destination)) ? "undone" : "in-doubt";
}

/** Once a send of a commit has arrived, none of its received messages is delivered again. */
export function* findRepeatedInputs(ledger: Ledger): Iterable<string> {
  for (const input of ledger.deliveries) {
    const { message, consumer, decidedIndex = Number.POSITIVE_INFINITY } = input;
    const output = listSendsOfCommit(ledger, input).find((sent) => hasArrived(ledger, sent));
    if (!output || !isLasting(consumer.subscription)) continue;
    const repeat = ledger
      .listDeliveries(message, consumer.subscription)
      .find(({ index }) => index > decidedIndex);
    if (repeat)
      yield `${message} arrived again (event ${repeat.index}) although its commit (event ${decidedIndex}) sent ${output.message}`;
  }
}

function listSendsOfCommit({ program, sends }: Ledger, { session, decidedBy }: Work): Sent[] {
  if (!program.hasAtomicCommits || session.mode !== "transacted" || !decidedBy) return [];
  return sends.filter((sent) => sent.decidedBy === decidedBy && sent.session === session);
}

function hasArrived({ deliveries, deadLetters }: Ledger, { message }: Sent): boolean {
  return [...deliveries, ...deadLetters].some((event) => event.message === message);
}
