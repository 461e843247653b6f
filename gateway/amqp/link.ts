/**
 * Turns a rhea session into the links that the gateway serves. This file holds every use of rhea's
 * internals in this folder. rhea answers an attach or detach at once, merges different outcomes into
 * one frame, and knows nothing of transactions.
 */
import type { AmqpError, Delivery, EventContext, Receiver, Sender, Session, Typed } from "rhea";
import {
  forgetIncomingDeliveries,
  limitIncomingFrames,
} from "../../bridge/amqp-codec/rhea-internals.ts";
import { wrapSerialNumbers } from "../../bridge/amqp-codec/rhea-serial-numbers.ts";
import { type DeliveryState, readDeliveryState } from "./wire/performatives.ts";

/** How many frames a client may send ahead on one session. */
const incomingWindow = 1_024;
const settledMode = 1;
/** The position of `state` in a transfer frame. rhea's getter for that field drops its type. */
const transferStateIndex = 7;

interface Attach {
  name: string;
  source?: Typed | undefined;
  target?: Typed | undefined;
  snd_settle_mode?: number | undefined;
  max_message_size?: number;
}

interface Disposition {
  readonly first: number;
  readonly last?: number | null;
  readonly settled?: boolean;
  readonly state?: Typed;
}

interface LinkInternals {
  credit: number;
  _draining: boolean;
  readonly local: { readonly attach: Attach };
  readonly state: { open_requests: number; remote_closed(): boolean };
  has_credit(): boolean;
  on_detach(frame: { performative: { closed?: boolean } }): void;
  remove(): void;
  _process(): void;
}

interface SessionInternals {
  readonly links: Record<string, (Sender | Receiver) & LinkInternals>;
  readonly incoming: { process(session: Session): void };
  readonly outgoing: {
    readonly next_delivery_id: number;
    readonly next_pending_delivery: number;
    readonly deliveries: { pop_if(test: (delivery: { id: number }) => boolean): void };
    on_disposition(fields: Disposition): void;
    update(delivery: object, settled: boolean, state: Typed | undefined): void;
    process(): void;
  };
  on_attach(frame: { performative: Attach }): void;
  on_transfer(frame: { performative: { value: Typed[]; more?: boolean } }): void;
  on_flow(frame: unknown): void;
}

/** A message from the client. */
export interface Transfer {
  readonly bytes: Buffer;
  readonly transactionId: string | undefined;
  /** The client expects no outcome. */
  readonly isSettled: boolean;
  settle(state: Typed): void;
}

export interface SessionListener {
  onAttach(link: Link): void;
  /** The client has changed a link's credit or the session's window. */
  onFlow(): void;
  /** While this is true, the gateway does not extend the session's incoming window. */
  isFull(): boolean;
}

type StateListener = (state: DeliveryState) => void;

/** Call it before the session's first link attaches. */
export function serveSession(session: Session, listener: SessionListener): void {
  const internals = session as unknown as SessionInternals;
  const unsettled = new Map<number, Unsettled>();
  wrapSerialNumbers(session);
  forgetIncomingDeliveries(session);
  limitIncomingFrames(session, incomingWindow, listener.isFull);
  trackDispositions(internals, unsettled);

  const { on_attach: onAttach, on_flow: onFlow, on_transfer: onTransfer } = internals;
  let linkCount = 0;
  internals.on_attach = (frame) => {
    const { name, source, target, snd_settle_mode } = frame.performative;
    // rhea finds links by name alone, and warns about a coordinator target.
    const key = `link-${linkCount++}`;
    Object.assign(frame.performative, { name: key, source: undefined, target: undefined });
    onAttach.call(session, frame);
    const link = internals.links[key];
    if (link)
      listener.onAttach(new Link(link, { name, source, target, snd_settle_mode }, unsettled));
  };
  internals.on_flow = (frame) => {
    onFlow.call(session, frame);
    internals.outgoing.process();
    listener.onFlow();
  };
  internals.on_transfer = (frame) => {
    onTransfer.call(session, withRawState(frame));
  };
}

interface Unsettled {
  readonly link: Sender;
  readonly onState: StateListener;
}

/** rhea frees its list of deliveries only from the oldest, so one slow message would stop the rest. */
function trackDispositions(
  { outgoing }: SessionInternals,
  unsettled: Map<number, Unsettled>,
): void {
  const popIf = outgoing.deliveries.pop_if.bind(outgoing.deliveries);
  outgoing.deliveries.pop_if = () => popIf(({ id }) => id < outgoing.next_pending_delivery);
  outgoing.on_disposition = ({ first, last, settled, state: encoded }) => {
    const state = readDeliveryState(encoded);
    if (!settled && !state.outcome) return;
    for (const id of listIds(unsettled, first, last ?? first)) {
      const delivery = unsettled.get(id);
      if (!delivery) continue;
      unsettled.delete(id);
      delivery.onState(state);
      if (settled) continue;
      outgoing.update({ id, link: delivery.link }, true, encoded);
      outgoing.process();
    }
  };
}

function listIds(unsettled: Map<number, unknown>, first: number, last: number): number[] {
  if (last - first < unsettled.size)
    return Array.from({ length: last - first + 1 }, (_, index) => first + index);
  return [...unsettled.keys()].filter((id) => id >= first && id <= last);
}

function withRawState<Frame extends { performative: { value: Typed[] } }>(frame: Frame): Frame {
  const value = frame.performative.value[transferStateIndex];
  Object.defineProperty(frame.performative, "state", { value });
  return frame;
}

/** A link that the client has asked for. It stays unanswered until `accept` or `fail`. */
export class Link {
  readonly name: string;
  readonly source: Typed | undefined;
  readonly target: Typed | undefined;
  /** The client receives on this link. */
  readonly isConsumer: boolean;
  /** The sender settles each message as it sends it. */
  readonly isPresettled: boolean;
  readonly #link: (Sender | Receiver) & LinkInternals;
  readonly #session: SessionInternals;
  readonly #unsettled: Map<number, Unsettled>;
  #phase: "attaching" | "open" | "ended" = "attaching";
  #isDetachedByClient = false;

  constructor(
    link: (Sender | Receiver) & LinkInternals,
    attach: Attach,
    unsettled: Map<number, Unsettled>,
  ) {
    this.name = attach.name;
    this.source = attach.source?.descriptor ? attach.source : undefined;
    this.target = attach.target?.descriptor ? attach.target : undefined;
    this.isConsumer = link.is_sender();
    this.isPresettled = attach.snd_settle_mode === settledMode;
    this.#link = link;
    this.#session = link.session as unknown as SessionInternals;
    this.#unsettled = unsettled;
    link.state.open_requests = 0;
    link.local.attach.name = attach.name;
    link.local.attach.snd_settle_mode = attach.snd_settle_mode;
    // `credit` is checked before each send. A send that waited for it would block the session.
    link.has_credit = () => true;
  }

  /** How many messages the client can be sent now. */
  get credit(): number {
    const { next_delivery_id: next, next_pending_delivery: unsent } = this.#session.outgoing;
    return this.#phase === "open" && unsent === next ? Math.max(0, this.#link.credit) : 0;
  }

  /** The client wants its unused credit back. */
  get isDraining(): boolean {
    return this.#phase === "open" && this.hasUnansweredDrain;
  }

  /** Like `isDraining`, but stays true after the link has ended. */
  get hasUnansweredDrain(): boolean {
    return this.#link._draining && this.#link.credit > 0;
  }

  /** Call it before the answer to the attach is written. */
  announceSizeLimit(maxBytes: number): void {
    this.#link.local.attach.max_message_size = maxBytes;
  }

  /** Answers the attach. An address or source replaces the one that the client gave. */
  accept(own: { readonly source?: Typed; readonly target?: Typed } = {}): void {
    if (this.#phase !== "attaching") return;
    Object.assign(this.#link.local.attach, { source: this.source, target: this.target, ...own });
    this.#phase = "open";
    this.#writeAttach();
  }

  /** Refuses the attach, or closes the open link. */
  fail(error: AmqpError): void {
    this.#end(() => this.#link.close(error));
  }

  /** The listener must call `confirmDetach` or `fail`. `isClosing` ends a durable subscription. */
  onDetach(listener: (isClosing: boolean) => void): void {
    this.#link.on_detach = ({ performative }) => {
      if (!this.#link.state.remote_closed()) throw new Error("the link is already detached");
      this.#isDetachedByClient = true;
      if (this.#phase === "ended") this.#link.remove();
      else listener(performative.closed === true);
    };
  }

  confirmDetach(isClosing: boolean): void {
    this.#end(() => (isClosing ? this.#link.close() : this.#link.detach()));
  }

  /** Stops all output, because the session or connection has ended. */
  abandon(): void {
    this.#phase = "ended";
  }

  /** The listener also gets the messages that were in transit when the link or connection ended. */
  onTransfer(listener: (transfer: Transfer) => void): void {
    this.#link.on("message", ({ message, delivery }: EventContext) => {
      if (!delivery) return;
      listener({
        bytes: message as unknown as Buffer,
        transactionId: readDeliveryState(delivery.remote_state as Typed).transactionId,
        isSettled: delivery.remote_settled,
        settle: (state) => this.#settle(delivery, state),
      });
    });
  }

  grantCredit(count: number): void {
    if (this.#phase === "open") (this.#link as Receiver).add_credit(count);
  }

  /** Sends a message. Without a listener it is presettled. Returns a function that forgets it. */
  send(bytes: Buffer, onState?: StateListener): () => void {
    const link = this.#link as Sender;
    const delivery = link.send(bytes, undefined, 0);
    const { id } = Object.assign(delivery, { settled: !onState });
    if (onState) this.#unsettled.set(id, { link, onState });
    // rhea lowers the credit only when it writes the message.
    this.#session.outgoing.process();
    return () => this.#unsettled.delete(id);
  }

  finishDrain(): void {
    (this.#link as Sender).set_drained(true);
    this.#link._process();
  }

  #settle(delivery: Delivery, state: Typed): void {
    if (this.#phase !== "open") return;
    // rhea writes a run of accepted messages as one frame, but would merge any other outcome too.
    const { outcome, transactionId } = readDeliveryState(state);
    const standsAlone = outcome !== "accepted" || transactionId !== undefined;
    if (standsAlone) this.#writeOutcomes();
    delivery.update(true, state);
    if (standsAlone) this.#writeOutcomes();
  }

  #writeOutcomes(): void {
    this.#session.incoming.process(this.#link.session);
  }

  #end(detach: () => void): void {
    if (this.#phase === "ended") return;
    // An attach without a source and target announces the refusal.
    if (this.#phase === "attaching") this.#writeAttach();
    this.#writeOutcomes();
    this.#phase = "ended";
    detach();
    this.#link._process();
    if (this.#isDetachedByClient) this.#link.remove();
  }

  #writeAttach(): void {
    this.#link.state.open_requests = 1;
    // The session's begin frame may not have been written yet.
    this.#link.connection._process();
  }
}
