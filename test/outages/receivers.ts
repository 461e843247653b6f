import type { Client, Handler } from "../../client/index.ts";
import { buildArn } from "../../local/resources/resource-type.ts";
import { getAddresses, regions } from "../combinations/network.ts";
import { pollQueue } from "../combinations/plain-sdk.ts";
import type { Broker } from "../combinations/plan.ts";
import { type Flow, flows, getName, type Receiver } from "./flows.ts";
import { getBridgeTargetArn, getFunctionName } from "./network.ts";
import type { World } from "./world.ts";

/** Receivers that share a connection, and start and stop together. */
export interface Application {
  ready(): Promise<unknown>;
  stop(): Promise<unknown>;
}

/** Starts the selected receivers at `broker`. */
export async function startApplication(
  world: World,
  broker: Broker,
  includes: (flow: Flow, receiver: Receiver) => boolean,
): Promise<Application> {
  const connection = await world.connect(broker);
  const stops: (() => unknown)[] = [() => connection.close()];

  async function start(flow: Flow, receiver: Receiver): Promise<void> {
    const handle = (body: string) => world.ledger.handle(receiver, broker, body);
    const own = getAddresses(broker);
    if (receiver.kind === "Lambda") stops.push(enableFunction(world, flow, broker));
    else if (receiver.kind === "plain")
      stops.push(pollQueue(own.queueArn(own.queue(getName(flow))), handle));
    else if (receiver.kind === "bridge") stops.push(pollQueue(getBridgeTargetArn(flow), handle));
    else await startClient(connection, flow, receiver, ({ text }) => handle(text));
  }

  await Promise.all(
    flows.flatMap((flow) =>
      flow.receivers.filter((each) => includes(flow, each)).map((each) => start(flow, each)),
    ),
  );
  return {
    ready: () => connection.ready({ timeout: 180_000 }),
    stop: () => Promise.allSettled(stops.map((stop) => stop())),
  };
}

function startClient(
  connection: Client,
  flow: Flow,
  { kind, at }: Receiver,
  handler: Handler,
): Promise<unknown> {
  const { destination } = flow;
  const name = `${getName(flow)}-${at}`;
  switch (kind) {
    case "selector":
      return connection.consume(destination, handler, { selector: "round >= 0" });
    case "replier":
      return connection.consume(destination, (request) => connection.reply(request, request.text));
    case "subscriber":
      return connection.subscribe(destination, handler);
    case "shared":
      return connection.subscribe(destination, handler, { shared: `${name}-shared` });
    case "durable":
    case "shared durable":
      return connection.subscribeDurable(destination, name, handler, {
        shared: kind !== "durable",
      });
    default:
      return connection.consume(destination, handler);
  }
}

/** Returns the function that disables it again. */
function enableFunction({ aws }: World, flow: Flow, broker: Broker): () => void {
  const arn = buildArn("lambda", regions[broker], `function:${getFunctionName(flow, broker)}`);
  aws.throttledFunctions.delete(arn);
  return () => aws.throttledFunctions.add(arn);
}
