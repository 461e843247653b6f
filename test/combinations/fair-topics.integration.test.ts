import { expect, test } from "vitest";
import { type SpanMqMessage, UnrecoverableError } from "../../client/index.ts";
import { keepInCiIf } from "../support/release-only.ts";
import { sleep } from "../support/virtual-aws/running-clock.ts";
import type { Call } from "../support/virtual-aws/sdk.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { prepareNetwork } from "./enforced-account.ts";
import { regions } from "./network.ts";

const consumerAdvisories = "ActiveMQ.Advisory.Consumer.Topic.news";
const networks = [true, false].map((fairTopics) => ({
  fairTopics,
  ...prepareNetwork({
    deployment: { fairTopics },
    defaults: { queues: ["bridged"], topics: ["news", "news.fifo", "limited"] },
    brokers: {
      us: {
        region: regions.us,
        // With a rate limit, the broker forwards a topic's messages itself.
        destinationPolicies: [{ destination: "topic://limited", rateLimit: 100 }],
      },
      eu: { region: regions.eu, advisorySupport: true, topics: [consumerAdvisories] },
    },
    links: ["us -> eu"],
    jmsBridges: [
      {
        name: "copy",
        source: { broker: "us", destination: "queue://bridged" },
        target: { broker: "us", destination: "topic://news" },
        qualityOfServiceMode: "DUPLICATES_OK",
      },
    ],
  }),
}));

/** A message that was sent to a topic or to a queue that destinations share. */
interface Hop {
  readonly body: string;
  readonly to: string;
  readonly group: string | undefined;
}

function listHops({ operation, input }: Call): Hop[] {
  const to = /-(t|sys-ingress|in)\b/.exec(input.TopicArn ?? input.QueueUrl ?? "")?.[1];
  if (!to || !/^(SendMessage|Publish)/.test(operation)) return [];
  const entries = input.Entries ?? input.PublishBatchRequestEntries ?? [input];
  return entries.map((entry: Record<string, string>) => ({
    body: entry.Message ?? entry.MessageBody,
    to,
    group: entry.MessageGroupId,
  }));
}

test.for(networks)(
  "with fairTopics $fairTopics, every hop of a topic's message has the right group",
  async ({ fairTopics, stacks }, { skip }) => {
    keepInCiIf(fairTopics, skip);
    const hops: Hop[] = [];
    let isLinkDown = false;
    function observe(call: Call): void {
      const added = listHops(call);
      if (isLinkDown && added.some(({ to }) => to === "in"))
        throw Object.assign(new Error("the response was lost"), { name: "TimeoutError" });
      hops.push(...added);
    }
    const aws = await startVirtualNetwork(stacks, { observe });
    const us = await aws.connect("us");
    const eu = await aws.connect("eu", { clientID: "app" });
    const received: SpanMqMessage[] = [];
    const handler = (message: SpanMqMessage): void => {
      const isFirst = received.every(({ text }) => text !== message.text);
      received.push(message);
      if (message.text === "fails" && isFirst) throw new UnrecoverableError("invalid");
    };
    await eu.subscribeDurable("news", "news", handler);
    await eu.subscribeDurable("news.fifo", "ordered", handler);
    await eu.subscribeDurable("limited", "limited", handler);
    await eu.ready();
    await sleep(70_000);

    await us.publish("news", "published");
    await us.publish("news", "deduplicated", { deduplicationId: "7" });
    await us.publish("news", "fails");
    await us.publish("news.fifo", "ordered", { groupId: "customer-7" });
    await us.send("bridged", "bridged");
    await sleep(20_000);
    const admin = await aws.connectAdmin();
    await admin.redrive({ broker: "eu", to: "topic://news" });
    isLinkDown = true;
    await us.publish("limited", "parked");
    await sleep(20_000);
    isLinkDown = false;
    await sleep(180_000);

    const describeHops = (text: string) =>
      hops.filter(({ body }) => body === text).map(({ to, group = "-" }) => `${to} ${group}`);
    const news = fairTopics ? "topic://news" : "-";
    const limited = fairTopics ? "topic://limited" : "-";
    const published = [`t ${news}`, `t ${news}`];
    expect.soft(describeHops("published")).toEqual(published);
    expect.soft(describeHops("bridged")).toEqual(["sys-ingress queue://bridged", ...published]);
    expect.soft(describeHops("deduplicated")).toEqual(["sys-ingress topic://news", ...published]);
    expect.soft(describeHops("parked")).toEqual([`t ${limited}`, `in ${limited}`, `t ${limited}`]);
    // The subscriber reports the failure, and the operator redrives the dead letter.
    const returned = [`sys-ingress ${news}`, `sys-ingress ${news}`, `t ${news}`];
    expect.soft(describeHops("fails")).toEqual([...published, ...returned]);
    expect
      .soft(describeHops("ordered"))
      .toEqual(["t customer-7", expect.stringMatching(/^in [\da-f]{64}$/), "t customer-7"]);
    const advisory = hops.find(({ to, body }) => to === "t" && body.startsWith("{"));
    expect(advisory).toMatchObject({
      group: fairTopics ? "topic://ActiveMQ.Advisory" : undefined,
    });
    expect(Object.fromEntries(received.map(({ text, groupId }) => [text, groupId]))).toStrictEqual({
      published: undefined,
      deduplicated: undefined,
      fails: undefined,
      bridged: undefined,
      parked: undefined,
      ordered: "customer-7",
    });
  },
);
