import type { Ledger } from "../ledger.ts";

/** Tracks sends and deliveries. It takes no input from the brokers, so they can excuse nothing. */
export interface History {
  /** The violations of order so far. */
  readonly overtakes: readonly string[];
  /** Records a send. Each of `readers` must acknowledge the message. */
  sent(body: string, group: string, readers: readonly string[]): void;
  /** Records that a handler has started, whether or not it succeeds. */
  delivered(reader: string, body: string): void;
  acknowledged(reader: string, body: string): void;
}

interface Send {
  readonly body: string;
  readonly group: string;
  readonly position: number;
}

/** Checks the order of each first delivery as it happens. `ledger` checks losses and duplicates. */
export function createHistory(ledger: Pick<Ledger, "sent" | "received">): History {
  const sends = new Map<string, Send>();
  const deliveries = new Set<string>();
  /** The latest send that has been delivered, by reader and group. */
  const latest = new Map<string, Send>();
  const overtakes: string[] = [];
  return {
    overtakes,
    sent(body, group, readers) {
      sends.set(body, { body, group, position: sends.size });
      ledger.sent(body, readers);
    },
    delivered(reader, body) {
      const send = sends.get(body);
      if (!send) throw new Error(`${reader} received "${body}", which nobody sent`);
      if (deliveries.has(`${reader} ${body}`)) return;
      deliveries.add(`${reader} ${body}`);
      const ahead = latest.get(`${reader} ${send.group}`);
      if (ahead && ahead.position > send.position)
        overtakes.push(`${ahead.body} overtook ${body} at ${reader}`);
      else latest.set(`${reader} ${send.group}`, send);
    },
    acknowledged: ledger.received,
  };
}
