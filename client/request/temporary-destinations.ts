import { type Destination, toDestinationKey } from "../../core/destination/destination.ts";
import type { TemporaryKind } from "../../core/destination/temporary.ts";
import type { BaseConsumer } from "../api/base.ts";
import type { ConsumeOptions, SubscribeOptions } from "../api/options.ts";
import type { TemporaryDestination } from "../api/request.ts";
import type { ConnectionContext } from "../broker/context.ts";
import { closedError, SpanMqError } from "../errors/errors.ts";
import { createClose } from "../handling/closing.ts";
import type { MessageHandler } from "../message/handler.ts";
import { type Controlled, controlOption } from "../worker/control.ts";
import type { Inbox } from "./inbox.ts";
import { TemporaryConsumers } from "./temporary-consumers.ts";

/** The temporary queues and topics that the application has created on one connection. */
export class TemporaryDestinations {
  readonly #context: ConnectionContext;
  readonly #inbox: Inbox;
  readonly #consumersByName = new Map<string, TemporaryConsumers>();
  #isClosing = false;

  constructor(context: ConnectionContext, inbox: Inbox) {
    this.#context = context;
    this.#inbox = inbox;
  }

  get names(): readonly string[] {
    return [...this.#consumersByName.keys()];
  }

  async create(kind: TemporaryKind): Promise<TemporaryDestination> {
    if (this.#isClosing) throw closedError();
    const consumers = new TemporaryConsumers(this.#context);
    const name = await this.#inbox.add(kind, (...delivery) => consumers.deliver(...delivery));
    this.#consumersByName.set(name, consumers);
    const remove = createClose(() => this.#delete(name), undefined, this.#context.onProblem);
    return { name, delete: remove, [Symbol.asyncDispose]: remove };
  }

  addConsumer(
    destination: Destination,
    handler: MessageHandler,
    options: ConsumeOptions & Controlled & SubscribeOptions<unknown, string>,
  ): BaseConsumer {
    if (this.#isClosing) throw closedError();
    const name = toDestinationKey(destination);
    const consumers = this.#consumersByName.get(name);
    const control = options[controlOption];
    if (control) this.#inbox.reportHealthTo(control);
    if (consumers) return consumers.add(handler, options);
    throw unknownTemporaryError(name);
  }

  /** Deletes every destination and waits for the running handlers. */
  async deleteAll(): Promise<void> {
    this.#isClosing = true;
    await Promise.all(this.names.map((name) => this.#delete(name)));
  }

  async #delete(name: string): Promise<void> {
    this.#inbox.remove(name);
    await this.#consumersByName.get(name)?.stopAll();
    this.#consumersByName.delete(name);
  }
}

export function unknownTemporaryError(name: string): SpanMqError {
  return new SpanMqError(
    `${name} has been deleted or belongs to another connection: only the connection that ` +
      "created a temporary destination can consume it",
    { code: "DESTINATION_NOT_FOUND" },
  );
}
