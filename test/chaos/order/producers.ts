import { createBody } from "../cells.ts";
import type { World } from "./world.ts";

/** `native` is a plain producer that sends to the destination's own SQS queue or SNS topic. */
const paths = ["client", "ingress", "native"] as const;

interface Producer {
  readonly name: string;
  readonly at: string;
  readonly path: (typeof paths)[number];
}

/**
 * Draws the producers, each with its own groups and one path. The returned function makes one of
 * them send a burst, which each of `readers` must receive.
 */
export function createProducers({ net, setup, picks, history, note }: World) {
  const { destination } = setup;
  const producers = Array.from({ length: 1 + picks.upTo("producers", 2) }, (_, index): Producer => {
    const [at, path] = [picks.pick("producer at", setup.ids), picks.pick("producer path", paths)];
    return { name: `p${index}`, at, path };
  });
  const clients = new Map(
    producers.filter(({ path }) => path === "client").map((each) => [each, net.connect(each.at)]),
  );
  let sentCount = 0;

  async function send(producer: Producer, body: string, group: string): Promise<void> {
    const client = clients.get(producer);
    if (client) {
      const { status } = await client.send(destination, body, { groupId: group });
      if (status === "failed") throw new Error(`broker ${producer.at} did not accept ${body}`);
      return;
    }
    const sendNative = setup.subject === "queue" ? net.sendDirectInOrder : net.publishInOrder;
    const sendPlain = producer.path === "native" ? sendNative : net.sendInOrder;
    const isRepeated = picks.chance("producer repeats", 0.08);
    if (isRepeated) note("producer sends twice", body);
    const bodies = isRepeated ? [body, body] : [body];
    sendPlain(producer.at, destination, bodies, () => ({ group, deduplicationId: body }));
  }

  return async function sendBurst(readers: readonly string[]): Promise<void> {
    const producer = picks.pick("producer", producers);
    // Only consecutive messages of one group cross a link as a pack.
    const isMixed = picks.chance("mixed burst", 0.3);
    const drawGroup = (): string => `${producer.name}-${picks.upTo("group", 2)}`;
    const burstGroup = drawGroup();
    const sends = Array.from(
      { length: picks.pick("burst size", [1, 1, 2, 3, 5, 12]) },
      () => [createBody(setup.cell, sentCount++), isMixed ? drawGroup() : burstGroup] as const,
    );
    note(`${producer.path} producer sends`, `at ${producer.at}: ${sends.join(" ")}`);
    for (const [body, group] of sends) {
      history.sent(body, group, readers);
      await send(producer, body, group);
    }
  };
}
