// Two mutual standbys with AWS's timing, whose FIFO queues have each kind of consumer.
import { onTestFinished } from "vitest";
import type { SpanMqMessage } from "../../../client/index.ts";
import { aFunction, aHandlerModule, toModules } from "../../support/virtual-aws/applications.ts";
import { prepareNetwork, startEnforcedAccount } from "../enforced-account.ts";
import { brokers, regions } from "../network.ts";

export const pair = { from: "us", to: "eu" };
/** A function reads each of these. SQS counts the deliveries of `counted.fifo`. */
export const functionQueues = ["homed.fifo", "homeless.fifo", "counted.fifo"];

const functions = brokers.flatMap((broker) =>
  functionQueues.map((queue) =>
    aFunction(broker, `${broker}-${queue.replace(".fifo", "")}`, queue, {
      countsFailures: queue !== "counted.fifo",
    }),
  ),
);
const file = {
  bestEffortFifoQueues: ["homeless.fifo", "counted.fifo", "worker.fifo"],
  defaults: {
    queues: ["orders", "worker.fifo", ...functionQueues],
    destinationPolicies: [{ destination: "queue://homed.fifo", home: "us" }],
  },
  brokers: { us: { region: regions.us }, eu: { region: regions.eu } },
  links: [{ link: "us <-> eu", standby: "sync" }],
};
const network = prepareNetwork(file, functions);

export async function startNetwork() {
  const received: string[] = [];
  const recordAt =
    (broker: string) =>
    ({ text, recovery }: SpanMqMessage) =>
      void received.push([text, "at", broker, recovery].filter(Boolean).join(" "));
  const modules = toModules(functions, ({ broker }) => aHandlerModule(recordAt(broker)));
  const account = await startEnforcedAccount(network, {}, modules, {
    enforcesNamedFunctions: true,
  });
  const operator = account.grant("operator", { operate: true });
  const admin = await operator.connectAdminToPair();
  const app = account.grant("app", { send: [">"], consume: [">"] });
  const [us, eu] = [await app.connect("us"), await app.connect("eu")];
  onTestFinished(async () => void (await Promise.all([us.close(), eu.close()])));
  return { ...account, admin, us, eu, received, recordAt };
}
