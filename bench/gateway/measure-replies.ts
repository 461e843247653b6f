import rhea from "rhea";
import { createGateway } from "../../gateway/index.ts";
import { startNetwork } from "../../local/network.ts";
import { connectJms, type JmsClient, settle } from "../../test/gateway/jms/jms-client.ts";
import { limits } from "../limits.ts";
import { median } from "../median.ts";
import type { Figure } from "../model/figures.ts";

const region = "us-east-1";
const requestersPerGateway = 4;
const repliesPerRequester = 10;

/** Measures how long queue messages take to follow changing selectors, through two gateways. */
export async function measureReplies(log: (line: string) => void): Promise<readonly Figure[]> {
  await using cleanUp = new AsyncDisposableStack();
  log("starting a broker with two gateways");
  const network = await startNetwork({
    network: "bench",
    brokers: { a: { region, autoCreateDestinations: ["queue://>"] } },
  });
  cleanUp.defer(() => network.stop());

  async function connect(): Promise<JmsClient> {
    const env = network.environmentFor(region);
    const gateway = await createGateway({ network: "bench", broker: "a", env, port: 0 });
    cleanUp.defer(() => gateway.close());
    return cleanUp.adopt(await connectJms(gateway.port), (client) => client.close());
  }

  const [first, second] = [await connect(), await connect()];
  return [
    await measureUnread("same", first, first),
    await measureUnread("other", first, second),
    ...(await measureRequesters([first], "random")),
    ...(await measureRequesters([first, second], "random")),
    ...(await measureRequesters([first, second], "Camel")),
  ];
}

async function measureUnread(name: string, closing: JmsClient, next: JmsClient): Promise<Figure> {
  const consumer = await select(closing, name, "n > 0");
  const producer = await closing.createProducer(name);
  await producer.send({ body: "unread", application_properties: { n: 1 } });
  await consumer.take(1);
  await consumer.close();
  return {
    what: `a closed consumer's message reaches the next, on the ${name} gateway`,
    value: await timeReceive(next, name, "n >= 1"),
    unit: "s",
    atMost: limits.unreadMessageSeconds,
  };
}

/** Each reply is sent before its consumer opens, which is the slower order. */
async function measureRequesters(
  clients: readonly JmsClient[],
  ids: "random" | "Camel",
): Promise<Figure[]> {
  const queue = `${ids}${clients.length}`;
  const seconds: number[] = [];
  let requestCount = 0;

  function createId(client: JmsClient): string {
    if (ids === "random") return crypto.randomUUID();
    const seed = String(clients.indexOf(client)).repeat(15);
    return `Camel-${seed}-${String(requestCount++).padStart(16, "0")}`;
  }

  async function runRequester(client: JmsClient): Promise<void> {
    const producer = await client.createProducer(queue);
    for (let count = 0; count < repliesPerRequester; count++) {
      const id = createId(client);
      await producer.send({ body: "reply", correlation_id: id });
      seconds.push(await timeReceive(client, queue, `JMSCorrelationID = '${id}'`));
    }
  }

  const requesters = Array.from({ length: requestersPerGateway }, () => clients).flat();
  await Promise.all(requesters.map(runRequester));
  const what = `a reply by ${ids} correlation id, ${clients.length} of 2 gateways`;
  return [
    { what: `${what}, median`, value: median(seconds), unit: "s" },
    {
      what: `${what}, slowest`,
      value: Math.max(...seconds),
      unit: "s",
      atMost: limits.selectedReplySeconds,
    },
  ];
}

/** Returns the seconds from opening a consumer to its first message. */
async function timeReceive(client: JmsClient, queue: string, selector: string): Promise<number> {
  const startedAt = performance.now();
  const consumer = await select(client, queue, selector);
  await settle(await consumer.take(1), "accept");
  const seconds = (performance.now() - startedAt) / 1_000;
  await consumer.close();
  return seconds;
}

function select(
  client: JmsClient,
  address: string,
  selector: string,
): ReturnType<JmsClient["createConsumer"]> {
  return client.createConsumer({ address, filter: rhea.filter.selector(selector) });
}
