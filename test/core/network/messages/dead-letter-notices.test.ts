import { describe, expect, it } from "vitest";
import { encodeMessage } from "../../../../core/message/encode/encode.ts";
import {
  noticeRequestProperty,
  noticeType,
} from "../../../../core/message/formats/dead-letter-notice.ts";
import type { Message } from "../../../../core/message/message.ts";
import { encodeConsumerReport } from "../../../../core/routing/expiry.ts";
import { sha256 } from "../../../support/hash.ts";
import { type ProducedFields, simulate } from "../../../support/simulator/network.ts";
import { chain, networkOf } from "../../../support/simulator/topologies.ts";

const quotes = "queue://quotes";
const optIn = { [noticeRequestProperty]: { type: "null" } } as const;
const discarding = { deadLetterStrategy: { discarding: {} }, redeliveryPolicy: {} };

/** The requester is at broker a, two links away from c. */
async function start(policy: object = {}, settings: object = {}) {
  const broker = { destinationPolicies: [{ destination: quotes, ...policy }], ...settings };
  const brokers = { a: broker, c: broker };
  const net = await simulate(networkOf(chain(3), { networkTTL: 2 }, { brokers }));
  const requester = net.connect("a");
  const replyTo = await requester.createTemporary();
  await net.run();
  return {
    net,
    requester,
    replyTo,
    request: (fields: ProducedFields = {}, to = quotes) =>
      net.send("a", to, ["request"], {
        replyTo,
        correlationId: "c1",
        properties: optIn,
        ...fields,
      }),
    notices: () => requester.bodies().map((text) => JSON.parse(text)),
    /** Reports a message as the client does after its handler has failed. */
    giveUp(at: string, message: Message, unrecoverable: boolean) {
      const { where, config, retained } = net.broker(at);
      const { signer } = retained.key;
      const received = encodeMessage(message, { broker: config.broker, signer, hash: sha256 });
      const failure = "no customer\n    at quote (quote.js:1:1)";
      const report = { reason: "redelivery-limit", failure, unrecoverable };
      const ingress = where.own.queueArn(where.own.ingressQueue);
      net.cloud.queues.send(ingress, encodeConsumerReport(received, message, report));
    },
  };
}

async function failAtReplier(policy: object, fields: ProducedFields, unrecoverable: boolean) {
  const scene = await start(policy);
  const replier = scene.net.connect("c");
  await replier.consume(quotes);
  await scene.net.run();
  scene.request(fields);
  await scene.net.run(1_000);
  const message = replier.received[0]?.message as Message;
  scene.giveUp("c", message, unrecoverable);
  await scene.net.run(10_000);
  return { ...scene, message };
}

describe("a request that asks for a notice", () => {
  it.for([
    { reason: "unrecoverable", policy: {}, isDropped: false },
    { reason: "redelivery-limit", policy: {}, isDropped: false },
    { reason: "unrecoverable", policy: discarding, isDropped: true },
  ])("gets one across two links: $reason, dropped $isDropped", async (row) => {
    const { policy, reason, isDropped } = row;
    const scene = await failAtReplier(policy, {}, reason === "unrecoverable");
    const why = expect.stringMatching(/no customer$/);
    expect(scene.notices()).toEqual([
      { messageId: scene.message.id, destination: quotes, broker: "c", reason, why, isDropped },
    ]);
    expect(scene.requester.received[0]?.message).toMatchObject({
      type: noticeType,
      correlationId: "c1",
    });
    expect(scene.net.depth("c", "queue://ActiveMQ.DLQ")).toBe(isDropped ? 0 : 1);
  });

  it.for([{}, discarding])("gets one if it expires in a backlog under %j", async (policy) => {
    const { net, request, notices } = await start(policy);
    request({ timestamp: net.now(), expiration: net.now() + 5_000 });
    await net.run();
    expect(notices()).toMatchObject([{ reason: "expired", broker: "a" }]);
  });

  it("gets one if its consumer finds it expired and the strategy drops it", async () => {
    const { net, request, notices } = await start(discarding);
    const replier = await net.startConsumer("c", quotes);
    replier.pause();
    request({ timestamp: net.now(), expiration: net.now() + 5_000 });
    await net.run(6_000);
    replier.resume();
    await net.run(1_000);
    expect(notices()).toMatchObject([{ reason: "expired", broker: "c", isDropped: true }]);
  });

  it("gets one in a named reply queue if its destination cannot be created", async () => {
    const { net, requester, request, notices } = await start(
      {},
      { queues: ["replies"], autoCreateDestinations: [] },
    );
    await requester.consume("queue://replies");
    await net.run();
    request({ replyTo: "replies" }, "queue://typo");
    await net.run(1_000);
    expect(notices()).toMatchObject([{ reason: "not-creatable", destination: "queue://typo" }]);
  });

  it("leaves no dead letter of the notice if its requester has gone", async () => {
    const { net, requester, request } = await start(discarding);
    await requester.close();
    request({ timestamp: net.now(), expiration: net.now() + 5_000 });
    await net.run();
    expect([net.depth("a", "queue://ActiveMQ.DLQ"), net.deadLetters("a")]).toEqual([0, []]);
  });
});

it("sends no notice for a request that does not ask for one", async () => {
  const { net, notices } = await failAtReplier({}, { properties: {} }, true);
  expect([notices(), net.depth("c", "queue://ActiveMQ.DLQ")]).toEqual([[], 1]);
});

it("dead-letters an unrecoverable message of a temporary queue with that reason", async () => {
  const { net, requester, replyTo, giveUp } = await start();
  net.send("a", replyTo, ["reply"]);
  await net.run(1_000);
  giveUp("a", requester.received[0]?.message as Message, true);
  await net.run(10_000);
  const [deadLetter] = net.peekQueue("a", "queue://ActiveMQ.DLQ");
  expect(deadLetter?.attributes["SpanMQ.deadLetter"]?.value).toContain('"unrecoverable"');
});
