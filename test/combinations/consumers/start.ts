import type { BatchHandler, Client, Handler } from "../../../client/index.ts";
import { getBridgeRoleName } from "../../../core/destination/physical-name.ts";
import { brokerId } from "../../../core/ids.ts";
import { buildArn } from "../../../local/resources/resource-type.ts";
import { acceptIn, type Received, settle } from "../../gateway/jms/jms-client.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { getAddresses, getBridgeTargetArn, regions } from "../network.ts";
import { handlePlainMessage, pollQueue } from "../plain-sdk.ts";
import type { Broker, Plan } from "../plan.ts";
import { createCommitter, createTransactionalHandler } from "../transactions.ts";
import type { World } from "../world.ts";

export type Stop = () => Promise<unknown>;

const consumers: Record<Plan["consumer"], (world: World, broker: Broker) => Promise<Stop>> = {
  client: startClient,
  worker: startWorker,
  "Lambda with the middleware": startLambda,
  "Lambda that counts failures": startLambda,
  "Lambda without the middleware": startLambda,
  "plain SDK": startPlainSdk,
  durable: (world, broker) => startSubscriber(world, broker, false),
  async shared(world, broker) {
    const members = await Promise.all([1, 2].map(() => startSubscriber(world, broker, true)));
    return () => Promise.all(members.map((stop) => stop()));
  },
  gateway: startGateway,
  "atomic gateway": startGateway,
  bridge: startBridge,
};

/** Resolves once messages are routed to the consumer. */
export function startConsumer(world: World, broker: Broker): Promise<Stop> {
  return consumers[world.plan.consumer](world, broker);
}

async function startClient(world: World, broker: Broker): Promise<Stop> {
  const connection = await world.connect(broker);
  await connection.consume(world.plan.destination, createHandler(world, broker, connection));
  await waitUntilReady(world, connection);
  return () => connection.close();
}

/** Uses every control of a consumer, and batches unless the queue is FIFO. */
async function startWorker(world: World, broker: Broker): Promise<Stop> {
  const { destination, isFifo, throwsInBatch } = world.plan;
  const connection = await world.connect(broker);
  const handle = createHandler(world, broker, connection);
  const handleBatch: BatchHandler = async (messages) => {
    if (throwsInBatch) return world.ledger.handleAll(messages, handle);
    const results = await Promise.allSettled(messages.map(handle));
    return { failed: messages.filter((_, index) => results[index]?.status === "rejected") };
  };
  const options = { handlerTimeout: 60_000, rateLimit: { max: 2, perMs: 500 } };
  const worker = await (isFifo
    ? connection.consume(destination, handle, options)
    : connection.consumeBatch(destination, handleBatch, options));
  await worker.pause();
  await worker.resume();
  await waitUntilReady(world, connection);
  return () => worker.pause().then(() => connection.close({ timeout: 60_000 }));
}

async function startSubscriber(world: World, broker: Broker, shared: boolean): Promise<Stop> {
  const connection = await world.connect(broker, { clientID: "app" });
  const handler = createHandler(world, broker, connection);
  await connection.subscribeDurable(world.plan.destination, "audit", handler, { shared });
  await waitUntilReady(world, connection);
  return () => connection.close();
}

/** `ready` also waits for the peer, so it times out while that one's region is down. */
async function waitUntilReady({ aws }: World, connection: Client): Promise<void> {
  await (aws.hasOutage() ? sleep(10_000) : connection.ready({ timeout: 180_000 }));
}

function createHandler(world: World, broker: Broker, connection: Client): Handler {
  const { plan, ledger } = world;
  if (plan.usesTransactions) return createTransactionalHandler(world, broker, connection);
  return async (message) => {
    const label = ledger.handle(message.text);
    if (message.replyTo) await connection.reply(message, label);
  };
}

async function startGateway(world: World, broker: Broker): Promise<Stop> {
  const isAtomic = world.plan.consumer === "atomic gateway";
  const client = await world.connectThroughGateway(broker, isAtomic);
  const commit = await createCommitter(client, isAtomic);
  const replier = await client.createProducer({});
  const { receiver } = await client.createConsumer(world.plan.destination);

  async function handle(received: Received): Promise<void> {
    const { message } = received;
    if (world.ledger.rejects(message.body)) return settle(received, "fail");
    const body = world.ledger.handle(message.body);
    const { reply_to: to, correlation_id = message.message_id as string } = message;
    await commit(async (transactionId) => {
      if (to) await replier.send({ to, body, correlation_id }, transactionId);
      await (transactionId ? acceptIn(transactionId, received) : settle(received, "accept"));
    });
  }

  let handling = Promise.resolve();
  receiver.on("message", (received: Received) => {
    handling = handling.then(() => handle(received));
  });
  await sleep(10_000);
  return () => handling.then(client.close);
}

async function startLambda(world: World, broker: Broker): Promise<Stop> {
  return resumeFunction(world, broker, `consumer-${broker}`);
}

/** The ledger records the messages that arrive in the bridge's target. */
async function startBridge(world: World, broker: Broker): Promise<Stop> {
  const name = getBridgeRoleName("shop", brokerId(broker), `consumer-${broker}`);
  const throttle = resumeFunction(world, broker, name);
  const stopPolling = consumePlainly(world, broker, getBridgeTargetArn(world.plan));
  return () => throttle().then(stopPolling);
}

function resumeFunction({ aws }: World, broker: Broker, name: string): Stop {
  const arn = buildArn("lambda", regions[broker], `function:${name}`);
  aws.throttledFunctions.delete(arn);
  return () => {
    aws.throttledFunctions.add(arn);
    return sleep(2_000);
  };
}

async function startPlainSdk(world: World, broker: Broker): Promise<Stop> {
  const own = getAddresses(broker);
  return consumePlainly(world, broker, own.queueArn(own.queue(world.plan.name)));
}

function consumePlainly({ ledger }: World, broker: Broker, arn: string): Stop {
  return pollQueue(arn, (body, header) => handlePlainMessage(ledger, broker, body, header));
}
