import { toQueueFields } from "../../../aws/transport/codec.ts";
import { createConnection } from "../../../client/connection/connection.ts";
import { type SendOptions, toProducerMessage } from "../../../client/message/outgoing.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import { encodeProducer } from "../../../core/message/encode/encode.ts";
import { FakeBroker } from "../fake-broker.ts";

/** A fake broker that stores announcements at once, and whose messages have headers. */
export class FakeInbox extends FakeBroker {
  /** Overrides fields of the stored connection. */
  record: object = { leaseUntil: Number.POSITIVE_INFINITY };
  readonly #fieldsByBody = new Map<string, object>();
  readonly #receiveCounts = new Map<string, number>();
  readonly inboxContext = this.#createContext();
  override readonly connection = createConnection(this.inboxContext);

  deliver(destination: string, body: string, options: SendOptions = {}): void {
    const message = toProducerMessage(toDestination(destination), body, options, Date.now());
    const { attributes } = encodeProducer(message);
    const value = JSON.stringify({ ...JSON.parse(attributes.SpanMQ?.value ?? "{}"), destination });
    this.#fieldsByBody.set(
      body,
      toQueueFields({ body, attributes: { SpanMQ: { type: "String", value } } }),
    );
    this.enqueue([body]);
  }

  /** Returns the header of a message that the connection has sent. */
  readHeader(body: string): { replyTo: string; correlationId: string } {
    const entry = this.sent.find(({ MessageBody }) => MessageBody === body);
    const { MessageAttributes } = entry as ReturnType<typeof toQueueFields>;
    return JSON.parse(MessageAttributes?.SpanMQ?.StringValue ?? "");
  }

  override async send(...call: Parameters<FakeBroker["send"]>): Promise<object> {
    const response: { Messages?: { Body: string }[] } = await super.send(...call);
    for (const message of response.Messages ?? []) {
      const count = (this.#receiveCounts.get(message.Body) ?? 0) + 1;
      this.#receiveCounts.set(message.Body, count);
      const Attributes = { ApproximateReceiveCount: String(count) };
      Object.assign(message, this.#fieldsByBody.get(message.Body), { Attributes });
    }
    return response;
  }

  #createContext(): FakeBroker["context"] {
    const read = async () => {
      const last = this.events.findLast((event) => event.event === "connection");
      return last && { value: { ...last.state, ...this.record } };
    };
    return { ...this.context, stateStore: { ...this.context.stateStore, read } as never };
  }
}
