import { type Cell, getCell, getMode, usesOnce } from "./cells.ts";
import type { Window } from "./windows.ts";

/** The outcomes of one cell's messages. */
export interface Tally {
  readonly sent: number;
  readonly delivered: number;
  readonly lost: readonly string[];
  /** Messages delivered more often than sent, with no window to explain it. */
  readonly duplicated: readonly string[];
  /** Messages first delivered after a later message of the same group. */
  readonly outOfOrder: readonly string[];
  /** Messages still in a queue after recovery. */
  readonly stuck: readonly string[];
  /** The number of permitted duplicates, by window. */
  readonly excused: Readonly<Partial<Record<Window, number>>>;
}

interface ExpectedDelivery {
  readonly body: string;
  readonly reader: string;
}

/**
 * Records sends and deliveries, as reported only by producers and consumers. Fault injectors record
 * the duplicate windows.
 */
export interface Ledger {
  /** Records a send. Each reader must get the message once per send, in order within its group. */
  sent(body: string, readers: readonly string[], group?: string | undefined): void;
  received(reader: string, body: string): void;
  /** Records a reader's broker. A window opened for a broker applies to all its readers. */
  setBroker(reader: string, place: string): void;
  /** Records that the reader has its own audit, which drops repeated ids in every mode. */
  audits(reader: string): void;
  /**
   * Permits one more delivery of each message to `reader`, which names a reader or a broker. The
   * default is all readers of the message.
   */
  opened(window: Window, bodies: readonly string[], reader?: string): void;
  /** Computes each cell's outcomes. `left` lists the bodies still in queues. */
  check(left: readonly string[]): ReadonlyMap<Cell, Tally>;
}

/**
 * Returns the windows that permit duplicates. With `once`, a reader's own audit or AT_MOST_ONCE,
 * only a message with a new id may repeat. A bridge without an audit may repeat any message.
 */
function selectPermittedWindows(
  cell: Cell,
  isAudited: boolean,
  duplicates: number,
  opened: readonly Window[],
): readonly Window[] {
  if (isAudited || usesOnce(cell) || getMode(cell) === "AT_MOST_ONCE")
    return opened.filter((window) => newIdWindows.includes(window));
  return hasNoBound(cell) ? Array(duplicates).fill("not-audited") : opened;
}

/**
 * Duplicates cannot be bounded in these cells. Bridge resends are not tracked, and topic messages
 * also arrive through SNS retries and through other brokers. After a handover, each retry can take
 * another route.
 */
function hasNoBound(cell: Cell): boolean {
  return (
    getMode(cell) === "DUPLICATES_OK" ||
    ["topic.unaudited", "fifo-takeover.unaudited"].includes(cell)
  );
}

const newIdWindows: readonly Window[] = ["producer-sent-again", "manual-redrive"];

export function hasReordering(tallies: ReadonlyMap<Cell, Tally>): boolean {
  return [...tallies.values()].some(({ outOfOrder }) => outOfOrder.length > 0);
}

export function createLedger(): Ledger {
  const readersOf = new Map<string, readonly string[]>();
  const times = new Map<string, number>();
  /** Delivery counts, in order of first arrival. */
  const arrivals = new Map<string, number>();
  const places = new Map<string, string>();
  const audited = new Set<string>();
  const groups = new Map<string, string>();
  const opened = new Map<
    string,
    { readonly window: Window; readonly reader: string | undefined }[]
  >();
  const add = (counts: Map<string, number>, key: string) =>
    counts.set(key, (counts.get(key) ?? 0) + 1);

  /** Counts unexplained duplicates and lists the windows that explain the others. */
  const countDuplicates = (body: string, reader: string) => {
    const count = (arrivals.get(`${reader} ${body}`) ?? 0) - (times.get(body) ?? 0);
    const duplicates = Math.max(0, count);
    const names = [undefined, reader, places.get(reader)];
    const windows = (opened.get(body) ?? []).flatMap((opening) =>
      names.includes(opening.reader) ? [opening.window] : [],
    );
    const excuses = selectPermittedWindows(getCell(body), audited.has(reader), duplicates, windows);
    return {
      count: Math.max(0, duplicates - excuses.length),
      excused: excuses.slice(0, duplicates),
    };
  };

  const listDue = (bodies: Iterable<string>): readonly ExpectedDelivery[] =>
    [...bodies].flatMap((body) => (readersOf.get(body) ?? []).map((reader) => ({ body, reader })));
  const isMissing = ({ body, reader }: ExpectedDelivery): boolean =>
    !arrivals.has(`${reader} ${body}`);

  const findOvertaken = (due: readonly ExpectedDelivery[]): readonly string[] => {
    const turns = new Map([...arrivals.keys()].map((key, turn) => [key, turn]));
    const arrived = due.filter(
      ({ body, reader }) => groups.has(body) && arrivals.has(`${reader} ${body}`),
    );
    const sequences = Map.groupBy(arrived, ({ body, reader }) => `${reader} ${groups.get(body)}`);
    const getTurn = ({ body, reader }: ExpectedDelivery) => turns.get(`${reader} ${body}`) ?? 0;
    return [...sequences.values()].flatMap((sequence) =>
      sequence.flatMap((earlier, index) =>
        sequence.slice(index + 1).some((later) => getTurn(later) < getTurn(earlier))
          ? [earlier.body]
          : [],
      ),
    );
  };

  const tally = (bodies: readonly string[], left: readonly string[]): Tally => {
    const due = listDue(bodies);
    const missing = due.filter(isMissing);
    const duplicates = due.map(({ body, reader }) => ({ body, ...countDuplicates(body, reader) }));
    const excused: Partial<Record<Window, number>> = {};
    for (const window of duplicates.flatMap((double) => double.excused))
      excused[window] = (excused[window] ?? 0) + 1;
    return {
      sent: due.length,
      delivered: due.length - missing.length,
      lost: missing.map(({ body, reader }) => `${body} for ${reader}`),
      duplicated: duplicates.filter(({ count }) => count > 0).map(({ body }) => body),
      outOfOrder: findOvertaken(due),
      stuck: left,
      excused,
    };
  };

  return {
    sent: (body, readers, group) => {
      readersOf.set(body, readers);
      if (group !== undefined) groups.set(body, group);
      add(times, body);
    },
    received: (reader, body) => void add(arrivals, `${reader} ${body}`),
    setBroker: (reader, place) => void places.set(reader, place),
    audits: (reader) => void audited.add(reader),
    opened: (window, bodies, reader) => {
      for (const body of bodies)
        opened.set(body, [...(opened.get(body) ?? []), { window, reader }]);
    },
    check: (left) => {
      const byCell = Map.groupBy(readersOf.keys(), getCell);
      return new Map(
        [...byCell].map(([cell, bodies]) => [
          cell,
          tally(
            bodies,
            left.filter((body) => getCell(body) === cell),
          ),
        ]),
      );
    },
  };
}
