import type { Message } from "../../../core/message/message.ts";
import type { ConsumerOptions, SimulatedClient } from "../../support/simulator/client.ts";
import { home } from "./setup.ts";
import { minute, second, type World } from "./world.ts";

interface Consumer {
  /** Whose deliveries must be in order: a queue's consumers together, or one subscription's. */
  readonly reader: string;
  readonly client: SimulatedClient;
  state: "running" | "stalled" | "gone";
  /** Takes effect in the next handler, which leaves its message in flight. */
  fate?: "stalled" | "gone" | undefined;
}

interface Subscription {
  readonly reader: string;
  readonly at: string;
}

/** Starts, closes, stalls and kills the consumers of a queue, or a topic's durable subscribers. */
export function createConsumers({ net, setup, picks, history, note }: World) {
  const { pick, chance, upTo } = picks;
  const consumers: Consumer[] = [];
  const subscriptions: Subscription[] = [];
  let failureProbability = pick("handler failures", [0, 0.05, 0.2]);
  const listIn = (...states: Consumer["state"][]): Consumer[] =>
    consumers.filter(({ state }) => states.includes(state));

  function silence(consumer: Consumer, state: "stalled" | "gone", when: string): void {
    note(`consumer ${state === "gone" ? "dies" : "stalls"} ${when}`, consumer.client.connection);
    consumer.state = state;
    consumer.fate = undefined;
    consumer.client.goSilent();
  }

  function handle(consumer: Consumer, { body }: Message): "done" | "again" | { later: number } {
    const text = body.type === "text" ? body.text : "";
    history.delivered(consumer.reader, text);
    if (consumer.fate) {
      silence(consumer, consumer.fate, "in a handler");
      return "again";
    }
    if (chance("handler fails", failureProbability)) {
      note("handler fails", text);
      return { later: pick("redelivery delay", [0, second, second, 20 * second, 3 * minute]) };
    }
    history.acknowledged(consumer.reader, text);
    return "done";
  }

  async function connect(reader: string, at: string, options: ConsumerOptions): Promise<void> {
    const consumer: Consumer = { reader, client: net.connect(at), state: "running" };
    consumers.push(consumer);
    note("consumer starts", `${consumer.client.connection} at ${at} for ${reader}`);
    await consumer.client.consume(setup.destination, options, {
      acks: true,
      delayMs: pick("pace", [0, 0, 200, 3 * second]),
      handle: async (message) => handle(consumer, message),
    });
  }

  function resubscribe({ reader, at }: Subscription): Promise<void> {
    return connect(reader, at, { durable: { clientID: reader, subscriptionName: "orders" } });
  }

  /** Lists the subscriptions that have no subscriber. */
  function listOffline(): Subscription[] {
    const online = listIn("running", "stalled").map(({ reader }) => reader);
    return subscriptions.filter(({ reader }) => !online.includes(reader));
  }

  async function start(): Promise<void> {
    if (setup.subject === "queue") return connect(setup.destination, home, {});
    const subscription = pick("returning subscriber", listOffline());
    if (subscription) await resubscribe(subscription);
  }

  async function resume(consumer: Consumer): Promise<void> {
    note("consumer resumes", consumer.client.connection);
    consumer.state = "running";
    await consumer.client.wake();
  }

  async function stop(consumer: Consumer): Promise<void> {
    const how = pick("how it stops", ["closes", "stalled", "gone"] as const);
    if (how === "closes") {
      note("consumer closes", consumer.client.connection);
      consumer.state = "gone";
      await consumer.client.close();
    } else if (chance("stops in a handler", 0.5)) consumer.fate = how;
    else silence(consumer, how, "while idle");
  }

  return {
    listReaders: (): readonly string[] =>
      setup.subject === "queue" ? [setup.destination] : subscriptions.map(({ reader }) => reader),

    /** A queue may begin without a consumer. A topic's subscriptions all exist from the start. */
    async begin(): Promise<void> {
      if (setup.subject === "topic")
        for (let left = upTo("subscriptions", 3); left > 0; left -= 1)
          subscriptions.push({ reader: `subscriber${left}`, at: pick("subscriber at", setup.ids) });
      else if (chance("first consumer", 0.8)) await start();
      for (const subscription of subscriptions) await resubscribe(subscription);
    },

    async change(): Promise<void> {
      const action = pick("consumer action", ["start", "start", "stop", "stop", "resume"] as const);
      if (action === "start") return start();
      const consumer = pick("consumer", listIn(action === "stop" ? "running" : "stalled"));
      if (consumer) await (action === "stop" ? stop(consumer) : resume(consumer));
    },

    /** Ends the consumers' faults, and gives each reader a running consumer. */
    async recover(): Promise<void> {
      failureProbability = 0;
      for (const consumer of consumers) consumer.fate = undefined;
      for (const consumer of listIn("stalled")) await resume(consumer);
      for (const subscription of listOffline()) await resubscribe(subscription);
      if (listIn("running").length === 0) await start();
    },
  };
}
