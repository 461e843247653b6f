import type { Broker } from "../combinations/plan.ts";
import type { Flow, Receiver } from "./flows.ts";

export interface SentMessage {
  readonly flow: Flow;
  readonly label: string;
  readonly sentAt: number;
  readonly dueAt: number;
  /** Set until the send ends. A request does not tell when the broker has accepted it. */
  isSending?: boolean;
  /** Why the send failed. Such a message need not arrive, but it may. */
  rejection?: string;
}

/** What one receiver did with one message. A request counts as handled when its reply arrives. */
export interface Delivery {
  readonly message: SentMessage;
  readonly receiver: Receiver;
  readonly handlings: { readonly at: number; readonly broker: Broker; readonly position: number }[];
}

/** Records each message that a producer sends and each that a receiver handles. */
export class Ledger {
  /** In the order of the sends. */
  readonly deliveries: Delivery[] = [];
  /** The start of each body that nobody sent to its receiver. */
  readonly unknownBodies: string[] = [];
  #position = 0;

  add(flow: Flow, round: number): SentMessage {
    const sentAt = Date.now();
    const dueAt = sentAt + (flow.delayMs ?? 0);
    const message = { flow, label: `${flow.destination}#${round}`, sentAt, dueAt };
    for (const receiver of flow.receivers)
      this.deliveries.push({ message, receiver, handlings: [] });
    return message;
  }

  handle(receiver: Receiver, broker: Broker, body: string): void {
    const delivery = this.deliveries.find(
      (each) => each.receiver === receiver && body.startsWith(`${each.message.label};`),
    );
    if (delivery && body === toBody(delivery.message))
      delivery.handlings.push({ at: Date.now(), broker, position: this.#position++ });
    else this.unknownBodies.push(body.slice(0, 100));
  }
}

export function toBody({ label, flow }: SentMessage): string {
  return `${label};${"x".repeat(flow.paddingBytes ?? 0)}`;
}
