import { ListQueuesCommand } from "@aws-sdk/client-sqs";
import { beforeAll, expect, test } from "vitest";
import { connect, UnrecoverableError } from "../../../client/index.ts";
import { longWait } from "../../support/eventually.ts";
import { startRegionProxy } from "../failover/region-proxy.ts";
import { numbered } from "../fake-broker.ts";
import { useEmulatedNetwork } from "../test-network.ts";

const withDirectQueue = {
  queues: ["quotes", "clicks"],
  destinationPolicies: [
    { destination: "clicks", direct: true, redeliveryPolicy: { maximumRedeliveries: 0 } },
  ],
};

/** us, eu and ap form a chain. Only JMS bridges reach sa. */
const { env, connectTo, clients, running } = useEmulatedNetwork(
  {
    network: "test",
    brokers: {
      us: { region: "us-east-1", ...withDirectQueue },
      eu: { region: "eu-west-1", ...withDirectQueue },
      ap: { region: "ap-south-1", queues: ["quotes"] },
      sa: { region: "sa-east-1" },
    },
    links: ["us <-> eu", "eu <-> ap"].map((link) => ({ link, networkTTL: 2 })),
    jmsBridges: [bridge("requests", "us", "sa"), bridge("replies", "sa", "us")],
  },
  [],
  false,
);
const options = { timeout: 200_000 };
const requestCount = Number(process.env.SPANMQ_REQUESTS || 50);

function bridge(name: string, from: string, to: string) {
  return {
    name,
    source: { broker: from, destination: `queue://${name}` },
    target: { broker: to, destination: `queue://${name}` },
    addMessageIDInHeader: true,
    qualityOfServiceMode: "DUPLICATES_OK" as const,
  };
}

async function startReplier(broker: string, queue: string): Promise<void> {
  const replier = await connectTo(broker);
  await replier.consume(queue, (request) => replier.reply(request, request.text.toUpperCase()));
  await replier.ready();
}

beforeAll(async () => {
  await Promise.all([startReplier("ap", "quotes"), startReplier("sa", "requests")]);
});

test.concurrent("requests over two hops share one inbox, which ends with the connection", async (context) => {
  const problems: Error[] = [];
  const us = await connectTo("us", problems);
  const bodies = numbered(requestCount);
  const replies = await Promise.all(bodies.map((body) => us.request("quotes", body, options)));
  expect(replies).toMatchObject(
    bodies.map((body) => ({ text: body.toUpperCase(), brokerPath: ["ap", "eu"] })),
  );
  async function listOwnQueues(): Promise<string[]> {
    const { QueueUrls = [] } = await clients("us").sqs.send(new ListQueuesCommand({}));
    return QueueUrls.filter((url) => url.includes(us.id));
  }
  expect(await listOwnQueues()).toHaveLength(1);
  await us.close();
  await context.expect
    .poll(() => running().tickNow("us").then(listOwnQueues), { ...longWait, interval: 1_000 })
    .toEqual([]);
  expect(problems).toEqual([]);
});

test.concurrent("a request fails with the reason of its dead letter, also with failover", async () => {
  const ap = await connectTo("ap");
  await ap.consume("refusals", () => Promise.reject(new UnrecoverableError("no such customer")));
  await ap.ready();
  await using us = await connect({ network: "test", brokers: [{ broker: "us", env: env("us") }] });
  await expect(
    us.request("refusals", "a", { ...options, failOnDeadLetter: true }),
  ).rejects.toMatchObject({
    code: "DEAD_LETTERED",
    broker: "ap",
    reason: "unrecoverable",
    message: expect.stringContaining("no such customer"),
  });
});

test.concurrent("a reply through JMS bridges is correlated with the request's first id", async () => {
  const us = await connectTo("us");
  const reply = await us.request("requests", "bridged", {
    ...options,
    replyTo: "queue://replies",
    correlationId: "mine",
  });
  expect(reply.text).toBe("BRIDGED");
  expect(reply.correlationId).not.toBe("mine");
});

test.concurrent("a failover connection gets replies before and after a move", async (context) => {
  const eu = await startRegionProxy(context, env("eu"));
  const problems: Error[] = [];
  await using connection = await connect({
    network: "test",
    brokers: [
      { broker: "eu", env: eu.env },
      { broker: "us", env: env("us") },
    ],
    failback: false,
    onProblem: (problem) => problems.push(problem),
  });
  const topic = await connection.createTemporaryTopic();
  const texts: string[] = [];
  await connection.subscribe(topic.name, ({ text }) => texts.push(text));
  expect((await connection.request("quotes", "before", options)).destination).toContain("ID:eu:");
  eu.fail();
  expect((await connection.request("quotes", "after", options)).destination).toContain("ID:us:");
  expect(problems).toContainEqual(
    expect.objectContaining({ code: "BACKLOG_LEFT_BEHIND", destination: topic.name }),
  );

  await connection.send("quotes", "recovered", { replyTo: topic.name });
  eu.recover();
  await context.expect.poll(() => texts, longWait).toEqual(["RECOVERED"]);
});

test("a direct request gets its reply, or the notice of its dead letter", options, async () => {
  const problems: Error[] = [];
  const [us, eu] = [await connectTo("us", problems), await connectTo("eu")];
  await eu.consume("clicks", (request) => {
    if (request.text === "poison") throw new Error("cannot handle it");
    return eu.reply(request, { brokerPath: request.brokerPath, body: request.json() });
  });
  await eu.ready();
  const reply = await us.request("clicks", { n: 1 }, options);
  // A request that us had routed would have that broker in its path.
  expect(reply.json()).toEqual({ brokerPath: [], body: { n: 1 } });
  await expect(
    us.request("clicks", "poison", { ...options, failOnDeadLetter: true }),
  ).rejects.toMatchObject({ code: "DEAD_LETTERED" });
  expect(problems).toEqual([]);
});
