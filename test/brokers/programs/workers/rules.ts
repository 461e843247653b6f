// The rules of worker programs. They compare positions in the history, and never times.

import type { Delivery, Ledger } from "../ledger.ts";
import { findReorderings } from "../order.ts";
import { isTopic } from "../program.ts";
import { findBlockedSteps, type Rule } from "../rules.ts";

/** The SDK's three attempts at SNS, and one copy through the ingress queue. */
const maxCopies = 4;

/** ActiveMQ must pass every one of these. */
export const workerRules: Readonly<Record<string, Rule>> = {
  loss: findLosses,
  stall: findStalls,
  repeat: findRepeats,
  "held message": findHeldRepeats,
  atomicity: findRepeatedOutputs,
  order: findReorderings,
  "dead letter": (ledger) => (mayRefuseDuplicates(ledger) ? [] : findEarlyDeadLetters(ledger)),
  error: findErrors,
  disconnection: findDisconnections,
  copies: findExcessCopies,
  release: findUnreleasedClients,
};

/** The gateway's redeliveries never look like duplicates to activemq-client. */
export const gatewayWorkerRules: typeof workerRules = {
  ...workerRules,
  "dead letter": findEarlyDeadLetters,
};

/** Lists the inputs that no worker has finished, and the missing outputs of the others. */
export function listUnfinished({ program, sends, deliveries, deadLetters }: Ledger): string[] {
  const finished = new Set(
    deliveries
      .filter(({ outcome }) => outcome === "confirmed" || outcome === "in-doubt")
      .map(({ message }) => message),
  );
  function list({ message }: { readonly message: string }): string[] {
    if (deadLetters.some((letter) => letter.message === message)) return [];
    if (!finished.has(message)) return [message];
    return (program.job?.outputsByInput[message] ?? []).flatMap(list);
  }
  return sends.filter(({ input, outcome }) => !input && outcome === "confirmed").flatMap(list);
}

function* findLosses(ledger: Ledger): Iterable<string> {
  const lost = listUnfinished(ledger);
  if (lost.length > 0) yield `nobody finished ${lost.join(", ")}`;
}

function* findStalls(ledger: Ledger): Iterable<string> {
  yield* findBlockedSteps(ledger);
  if (ledger.history.some(({ type }) => type === "giveUp") && listUnfinished(ledger).length === 0)
    yield "the workers' queue never emptied";
}

function* findRepeats(ledger: Ledger): Iterable<string> {
  const troubleIndex = findTroubleIndex(ledger);
  for (const [, { message, index }] of listRepeats(ledger))
    if (index < troubleIndex) yield `${message} arrived again (event ${index}) without an incident`;
}

/** A gateway never delivers a message that one of its connected workers still holds. */
function* findHeldRepeats(ledger: Ledger): Iterable<string> {
  for (const [previous, { message, index, session }] of listRepeats(ledger)) {
    if ((previous.decidedIndex ?? index) < index) continue;
    if (ledger.program.gatewayCount > 1 && previous.session !== session) continue;
    // Two attempts can have sent two messages with this name.
    if (ledger.sends.some((sent) => sent.message === message && sent.input)) continue;
    const wasDisconnected = ledger.history.some(
      (event) =>
        (event.type === "disconnect" || event.error) &&
        ledger.findConnection(event) === previous.session.connection,
    );
    if (!wasDisconnected)
      yield `${message} arrived again (event ${index}) while its delivery (event ${previous.index}) was open`;
  }
}

/** With atomic commits, each output arrives once, however often its input did. */
function* findRepeatedOutputs(ledger: Ledger): Iterable<string> {
  const { hasAtomicCommits, job } = ledger.program;
  if (!hasAtomicCommits || job?.mode !== "transacted") return;
  for (const [, { message, index, consumer }] of listRepeats(ledger))
    if (consumer.step.destination === job.output)
      yield `the output ${message} arrived again (event ${index})`;
}

/**
 * Only a kill uses a delivery, or a worker that closes a `failover:` connection, which may be intact,
 * with the message in hand. A failure of AWS and a refused commit use none.
 */
function* findEarlyDeadLetters(ledger: Ledger): Iterable<string> {
  const { program, history, deliveries, deadLetters } = ledger;
  const kills = history.filter(({ type }) => type === "kill");
  for (const { message, index } of deadLetters) {
    if (message === program.job?.oversizedInput) continue;
    const closes = deliveries.filter(
      (each) => each.message === message && each.outcome === "undone" && program.job?.usesFailover,
    );
    if (kills.length + closes.length <= program.maxRedeliveries)
      yield `${message} was dead-lettered (event ${index}) with deliveries left`;
  }
}

/** After a reconnection to ActiveMQ, activemq-client can dead-letter a redelivery as a duplicate. */
function mayRefuseDuplicates({ program: { client, job }, history }: Ledger): boolean {
  if (client !== "activemq-client" || !job?.usesFailover) return false;
  return history.some(({ type }) => type === "kill");
}

function* findErrors(ledger: Ledger): Iterable<string> {
  const troubleIndex = findTroubleIndex(ledger);
  for (const [index, { type, error, endIndex = index }] of ledger.history.entries())
    if (error && endIndex <= troubleIndex) yield `${type} (event ${index}) threw ${error}`;
}

/** A listener waits through an outage, and an oversized job fails without its neighbours. */
function* findDisconnections({ program, history }: Ledger): Iterable<string> {
  const index = history.findIndex(({ type }) => type === "disconnect");
  if (program.job?.hasListeners && index >= 0)
    yield `a listener lost its connection (event ${index})`;
}

function* findExcessCopies({ sends, deliveries }: Ledger): Iterable<string> {
  const publishes = sends.filter(({ destination }) => isTopic(destination));
  for (const [name, calls] of Map.groupBy(publishes, ({ message }) => message)) {
    const count = deliveries.filter(({ message }) => message === name).length;
    if (count > maxCopies * calls.length) yield `${name} arrived ${count} times`;
  }
}

/** A crashed worker can connect again, with its client id, while the outage lasts. */
function* findUnreleasedClients({ program, history }: Ledger): Iterable<string> {
  const endIndex = history.findIndex(
    (event) => event.type === "incidentEnd" && event.affectedCalls,
  );
  if (!program.job?.crashes || endIndex < 0) return;
  const last = history.slice(0, endIndex).findLast(({ type }) => type === "connect");
  if (last?.error) yield `a crashed worker could not connect again: ${last.error}`;
}

/** Returns the position of the first incident, or of the first job that exceeds a limit. */
function findTroubleIndex({ program, history }: Ledger): number {
  const index = history.findIndex((event) => {
    if (event.type === "outage" || event.type === "kill") return true;
    return event.type === "deliver" && event.message === program.job?.oversizedInput;
  });
  return index < 0 ? Number.POSITIVE_INFINITY : index;
}

function* listRepeats({ deliveries }: Ledger): Iterable<[previous: Delivery, next: Delivery]> {
  const latest = new Map<string, Delivery>();
  for (const delivery of deliveries) {
    const previous = latest.get(delivery.message);
    if (previous) yield [previous, delivery];
    latest.set(delivery.message, delivery);
  }
}
