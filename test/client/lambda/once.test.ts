import { once as emitted } from "node:events";
import type { SQSRecord } from "aws-lambda";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { createSigner, generateSigningKey } from "../../../aws/crypto/keys.ts";
import { memoryStore, type OnceInLambdaOptions, onceInLambda } from "../../../client/index.ts";
import { brokerFeatures } from "../../../core/broker/previous-release.ts";
import { toDestination } from "../../../core/destination/destination.ts";
import { brokerId } from "../../../core/ids.ts";
import { encodeBridged, encodeMessage } from "../../../core/message/encode/encode.ts";
import type { Signer, WireMessage } from "../../../core/message/message.ts";
import { createQueueEvent, invokeHandler } from "../../../local/index.ts";
import { aSqsRecord } from "../../functions/fixtures.ts";
import { aMessage, aRecord } from "../../support/a-message.ts";
import { aBrokerConfig } from "../../support/broker-config.ts";
import { sha256 } from "../../support/hash.ts";
import { emulatorEnvironment, useEmulators } from "../../support/worlds/emulator-world.ts";
import { createStateTable, emulatedDynamo, openStateStore } from "../../support/worlds/tables.ts";
import { us } from "../../support/worlds/world.ts";

const queue = "arn:aws:sqs:us-east-1:000000000000:jobs";

function record(ref: string, arn = queue) {
  return aSqsRecord({ ...aRecord({ body: ref }), ref }, arn);
}

function aFifoRecord(group: string, ref: string): SQSRecord {
  const item = record(ref, `${queue}.fifo`);
  return { ...item, attributes: { ...item.attributes, MessageGroupId: group } };
}

function batchFailures(...refs: readonly string[]) {
  return { batchItemFailures: refs.map((itemIdentifier) => ({ itemIdentifier })) };
}

/** Creates a deduplicating function whose handler throws for the bodies in `broken`. */
function createFunction(options: Partial<OnceInLambdaOptions> = {}) {
  const handled: string[] = [];
  const problems: Error[] = [];
  const broken = new Set<string>();
  const handle = onceInLambda(
    async ({ body }) => {
      handled.push(body);
      if (broken.has(body)) throw new Error(`${body} fails`);
    },
    {
      store: memoryStore(),
      handlerTimeout: 60_000,
      onProblem: (problem) => void problems.push(problem),
      ...options,
    },
  );
  return {
    handle: (...Records: readonly SQSRecord[]) => handle({ Records: [...Records] }),
    handled,
    problems,
    broken,
  };
}

describe("a Lambda function that runs once for each message", () => {
  test("returns failed records as batch item failures and reports their errors", async () => {
    const { handle, broken, problems, handled } = createFunction();
    broken.add("b");
    expect(await handle(record("a"), record("b"), record("c"))).toEqual(batchFailures("b"));
    expect(problems).toMatchObject([
      { message: `message b of ${queue} will be redelivered`, cause: { message: "b fails" } },
    ]);
    broken.clear();
    expect(await handle(record("a"), record("b"), record("c"))).toEqual(batchFailures());
    expect(handled).toEqual(["a", "b", "c", "b"]);
  });

  test.for([
    { form: "{ later }", result: { later: 1_000 } },
    { form: "an array of promises", result: [Promise.resolve({ later: 1_000 })] },
  ])("runs a record again that $form has postponed", async ({ result }) => {
    const handler = vi.fn().mockReturnValueOnce(result).mockReturnValue({ later: "data" });
    const onProblem = vi.fn();
    const options = { store: memoryStore(), handlerTimeout: 60_000, onProblem };
    const handle = onceInLambda(handler, options);
    const Records = [aFifoRecord("g", "a"), aFifoRecord("g", "b")];
    expect(await handle({ Records })).toEqual(batchFailures("a", "b"));
    expect(await handle({ Records })).toEqual(batchFailures());
    expect(handler.mock.calls.map(([{ body }]) => body)).toEqual(["a", "a", "b"]);
    expect(onProblem).not.toHaveBeenCalled();
  });

  test("logs errors if onProblem is not set", async () => {
    const warning = emitted(process, "warning");
    const fail = () => Promise.reject(new Error("b fails"));
    await onceInLambda(fail, { store: memoryStore(), handlerTimeout: 60_000 })({
      Records: [record("b")],
    });
    expect(await warning).toMatchObject([
      {
        message: `message b of ${queue} will be redelivered`,
        detail: expect.stringContaining("b fails"),
      },
    ]);
  });

  test("redelivers a record that another invocation has claimed", async () => {
    const store = memoryStore();
    const handlerResult = Promise.withResolvers<void>();
    const busy = onceInLambda(() => handlerResult.promise, { store, handlerTimeout: 60_000 })({
      Records: [record("a")],
    });
    const { handle, handled } = createFunction({ store });
    expect(await handle(record("a"), record("b"))).toEqual(batchFailures("a"));
    handlerResult.resolve();
    expect([await busy, await handle(record("a")), handled]).toEqual([
      batchFailures(),
      batchFailures(),
      ["b"],
    ]);
  });

  test("runs a record that appears twice in a batch once, and reports its failure once", async () => {
    const { handle, handled, broken } = createFunction();
    expect([await handle(record("a"), record("a")), handled]).toEqual([batchFailures(), ["a"]]);
    broken.add("b");
    expect(await handle(record("b"), record("b"))).toEqual(batchFailures("b"));
  });

  test("treats equal ids in two queues as different messages, unless they share a scope", async () => {
    const other = record("a", `${queue}-2`);
    const unscoped = createFunction();
    await unscoped.handle(record("a"), other);
    expect(unscoped.handled).toEqual(["a", "a"]);
    const shared = createFunction({ scope: "jobs" });
    await shared.handle(record("a"));
    await shared.handle(other);
    expect(shared.handled).toEqual(["a"]);
  });

  test("C06 returns the rest of a FIFO group unhandled after one record fails", async () => {
    const { handle, handled, broken } = createFunction();
    broken.add("g2.2");
    const groups = ["g1", "g2", "g3"].flatMap((group) =>
      [1, 2, 3].map((i) => aFifoRecord(group, `${group}.${i}`)),
    );
    expect(await handle(...groups)).toEqual(batchFailures("g2.2", "g2.3"));
    expect(handled.filter((item) => item.startsWith("g2"))).toEqual(["g2.1", "g2.2"]);
    broken.clear();
    expect(await handle(...groups)).toEqual(batchFailures());
    expect(handled.filter((item) => item.startsWith("g2"))).toEqual([
      "g2.1",
      "g2.2",
      "g2.2",
      "g2.3",
    ]);
    expect(handled.filter((item) => item.startsWith("g1"))).toEqual(["g1.1", "g1.2", "g1.3"]);
  });

  test("requires a handlerTimeout", () => {
    expect(() => createFunction({ handlerTimeout: 0 })).toThrow(
      "milliseconds that the handler may run",
    );
  });
});

describe("on a broker's queue", () => {
  const emulators = useEmulators();
  const peerKey = generateSigningKey();

  /** Creates a function for a broker's queues. The broker does not exist until `deploy` runs. */
  const createBrokerFunction = async (network: string) => {
    const dynamo = emulatedDynamo(emulators());
    const table = `spanmq-${network}-us-sys-brain`;
    await createStateTable(dynamo, table);
    const { privateKey, publicKey } = generateSigningKey();
    const brokers = {
      us: { region: "us-east-1" },
      eu: { region: "eu-west-1" },
      ap: { region: "ap-south-1" },
    };
    const ends = {
      source: { broker: "eu", destination: "prices" },
      target: { broker: "us", destination: "topic://prices" },
    };
    const config = aBrokerConfig(
      {
        network,
        brokers,
        jmsBridges: [{ name: "b", ...ends, qualityOfServiceMode: "ONCE_AND_ONLY_ONCE" }],
      },
      "us",
    );
    const item = {
      config,
      keys: [publicKey],
      version: 1,
      features: brokerFeatures,
      peerKeys: { eu: [peerKey.publicKey], ap: [peerKey.publicKey] },
    };
    return {
      ...createFunction({
        signedBy: { network, broker: "us", env: emulatorEnvironment(emulators()) },
      }),
      deploy: () => openStateStore(dynamo, table, () => 1).write("broker", "", "broker", item, 0),
      signer: createSigner(privateKey),
      copyAt: (name: string, ref: string, wire: Partial<WireMessage> = {}) =>
        aSqsRecord(
          { ...aRecord(wire), ref },
          `arn:aws:sqs:us-east-1:000000000000:spanmq-${network}-us-${name}`,
        ),
    };
  };
  const encodeSigned = (id: string, signer: Signer) =>
    encodeMessage(aMessage({ id, destination: toDestination("queue://orders.new") }), {
      broker: us,
      signer,
      hash: sha256,
    });

  test("N08 treats two forwarded copies as one message", async () => {
    const { handle, handled, signer, deploy, copyAt } = await createBrokerFunction("net");
    await deploy();
    await handle(copyAt("q-orders-new", "copy1", encodeSigned("m-1", signer)));
    await handle(
      copyAt("q-orders-new", "copy2", encodeSigned("m-1", signer)),
      copyAt("q-orders-new", "copy3", encodeSigned("m-2", signer)),
    );
    expect(handled).toHaveLength(2);
  });

  test("distinguishes two dead letters of one message, but skips a copy of either", async () => {
    const { handle, handled, signer, deploy, copyAt } = await createBrokerFunction("buried");
    await deploy();
    for (const [index, burial] of ["x", "y", "x"].entries()) {
      const wire = encodeMessage(aMessage({ id: "m-1", burial }), {
        broker: us,
        signer,
        hash: sha256,
      });
      await handle(copyAt("q-ActiveMQ-DLQ", `copy${index}`, wire));
    }
    expect(handled).toHaveLength(2);
  });

  const encodeByBridge = (signer: Signer) =>
    encodeBridged([aMessage({ id: "m-1" })], "destination", {
      broker: us,
      signer,
      hash: sha256,
    })[0];

  test("two copies that a bridge sent to an external queue are one message", async () => {
    const { signer, deploy, handle, handled } = await createBrokerFunction("bridging");
    await deploy();
    const wire = encodeByBridge(signer);
    for (const ref of ["copy1", "copy2"])
      await handle(aSqsRecord({ ...aRecord(wire), ref }, queue));
    expect(handled).toHaveLength(1);
  });

  describe("without signedBy", () => {
    const wire = encodeByBridge(createSigner(peerKey.privateKey));
    const bridged = aSqsRecord({ ...aRecord(wire), ref: "bridged" }, queue);
    const envelope = JSON.stringify({
      Type: "Notification",
      MessageId: "sns-1",
      TopicArn: "arn:aws:sns:us-east-1:000000000000:prices",
      Message: wire?.body,
      MessageAttributes: { SpanMQ: { Type: "String", Value: wire?.attributes.SpanMQ?.value } },
    });

    test.for<[string, SQSRecord]>([
      ["of a broker's queue", record("a", queue.replace("jobs", "spanmq-shop-us-q-jobs"))],
      ["of a subscription", record("a", queue.replace("jobs", "spanmq-shop-us-s-c1-1"))],
      ["that a broker's bridge sent", bridged],
      ["that a broker's bridge published", { ...record("a"), body: envelope }],
    ])("a message %s fails the invocation", async ([, refused]) => {
      const { handle, handled } = createFunction();
      await expect(handle(refused)).rejects.toThrow("pass signedBy");
      expect(handled).toEqual([]);
    });

    function useBrokerVariables(network: string): void {
      const variables = { SPANMQ_NETWORK: network, SPANMQ_BROKER: "us" };
      for (const [name, value] of Object.entries({
        ...emulatorEnvironment(emulators()),
        ...variables,
      }))
        vi.stubEnv(name, value);
      onTestFinished(() => void vi.unstubAllEnvs());
    }

    test("the broker in the environment identifies its duplicates", async () => {
      const { signer, deploy, copyAt } = await createBrokerFunction("named");
      useBrokerVariables("named");
      const { handle, handled } = createFunction();
      // The broker does not exist yet, and neither of these needs it.
      expect(await handle(record("plain"))).toEqual(batchFailures());
      const options = { store: memoryStore(), handlerTimeout: 60_000 };
      const event = createQueueEvent("jobs", [{ body: "1" }]);
      expect(
        (
          await invokeHandler(
            onceInLambda(() => {}, options),
            event,
          )
        ).retried,
      ).toEqual([]);
      await deploy();
      for (const ref of ["copy1", "copy2"])
        expect(await handle(copyAt("q-orders-new", ref, encodeSigned("m-1", signer)))).toEqual(
          batchFailures(),
        );
      expect(handled).toHaveLength(2);
    });

    test("a queue of another broker than the environment's fails the invocation", async () => {
      useBrokerVariables("shop");
      const other = record("a", queue.replace("jobs", "spanmq-shop-eu-q-jobs"));
      await expect(createFunction().handle(other)).rejects.toThrow("pass signedBy");
    });

    test("a bridge's message is handled only if the environment's broker verifies it", async () => {
      const { signer, deploy } = await createBrokerFunction("verifying");
      await deploy();
      useBrokerVariables("verifying");
      const { handle, handled } = createFunction();
      for (const foreign of [bridged, { ...record("a"), body: envelope }])
        await expect(handle(foreign)).rejects.toThrow("pass signedBy");
      const own = (ref: string) => aSqsRecord({ ...aRecord(encodeByBridge(signer)), ref }, queue);
      expect(await handle(bridged, own("copy1"))).toEqual(batchFailures("bridged"));
      expect(await handle(own("copy2"))).toEqual(batchFailures());
      expect(handled).toHaveLength(1);
    });

    test("a broker's message stays in its queue, and the others are handled", async () => {
      const { handle, handled, problems } = createFunction();
      expect(await handle(bridged, record("plain"))).toEqual(batchFailures("bridged"));
      expect(handled).toEqual(["plain"]);
      expect(problems).toMatchObject([{ code: "INVALID_ARGUMENT" }]);
    });

    test("the message of a standalone bridge, which signs nothing, is handled", async () => {
      const { handle, handled } = createFunction();
      const [unsigned] = encodeBridged([aMessage({ id: "m-1" })], "destination", undefined);
      await handle(aSqsRecord(aRecord(unsigned), queue));
      expect(handled).toHaveLength(1);
    });
  });

  test.for([
    {
      rule: "the broker's bridge on an external topic are one message",
      network: "plain",
      by: "us",
      key: "own",
      at: "external",
      runs: 1,
    },
    {
      rule: "a sender with the wrong key are two messages",
      network: "forger",
      by: "us",
      key: "peer's",
      at: "external",
      runs: 2,
    },
    {
      rule: "a peer's bridge on the broker's topic are one message",
      network: "peer",
      by: "eu",
      key: "peer's",
      at: "broker",
      runs: 1,
    },
    {
      rule: "a peer without a bridge to the broker are two messages",
      network: "stranger",
      by: "ap",
      key: "peer's",
      at: "broker",
      runs: 2,
    },
  ])("two publications of one id by $rule", async ({ network, by, key, at, runs }) => {
    const { handle, handled, signer, deploy, copyAt } = await createBrokerFunction(network);
    await deploy();
    const sender = {
      broker: brokerId(by),
      signer: key === "own" ? signer : createSigner(peerKey.privateKey),
      hash: sha256,
    };
    const [wire] = encodeBridged([aMessage({ id: "m-1" })], "destination", sender);
    const TopicArn = `arn:aws:sns:us-east-1:000000000000:${at === "broker" ? `spanmq-${network}-us-t-` : ""}prices`;
    const MessageAttributes = { SpanMQ: { Type: "String", Value: wire?.attributes.SpanMQ?.value } };
    for (const ref of ["copy1", "copy2"]) {
      const body = JSON.stringify({
        Type: "Notification",
        MessageId: ref,
        TopicArn,
        Message: wire?.body,
        MessageAttributes,
      });
      await handle(
        at === "broker"
          ? copyAt("s-c1-1", ref, { body })
          : aSqsRecord({ ...aRecord({ body }), ref }, queue),
      );
    }
    expect(handled).toHaveLength(runs);
  });

  test("ignores an id that is signed with another key", async () => {
    const { handle, handled, signer, deploy, copyAt } = await createBrokerFunction("forged");
    await deploy();
    await handle(
      copyAt(
        "q-orders-new",
        "copy1",
        encodeSigned("m-1", createSigner(generateSigningKey().privateKey)),
      ),
    );
    await handle(copyAt("q-orders-new", "copy2", encodeSigned("m-1", signer)));
    expect(handled).toHaveLength(2);
  });

  test.for([
    {
      rule: "uses the SNS message id in a subscription queue",
      network: "ended",
      queueName: "s-c1-1",
      runs: 1,
    },
    {
      rule: "treats an SNS envelope in a destination queue as an ordinary body",
      network: "resting",
      queueName: "q-orders-new",
      runs: 2,
    },
  ])("$rule", async ({ network, queueName, runs }) => {
    const { handle, handled, deploy, copyAt } = await createBrokerFunction(network);
    await deploy();
    const TopicArn = `arn:aws:sns:us-east-1:000000000000:spanmq-${network}-us-t-prices`;
    const body = JSON.stringify({
      Type: "Notification",
      MessageId: "sns-1",
      TopicArn,
      Message: "1",
      Timestamp: "2026-01-01T00:00:00.000Z",
    });
    await handle(copyAt(queueName, "copy1", { body }));
    await handle(copyAt(queueName, "copy2", { body }));
    expect(handled).toHaveLength(runs);
  });

  test("runs no handler while the broker lookup fails, and retries the lookup", async () => {
    const { handle, handled, problems, deploy, copyAt } = await createBrokerFunction("late");
    const plain = copyAt("q-orders-new", "plain");
    await expect(handle(plain)).rejects.toThrow("broker us could not be read");
    expect(problems).toMatchObject([
      { cause: { message: expect.stringContaining("no broker us of network late in us-east-1") } },
    ]);
    await deploy();
    expect([await handle(plain), handled]).toEqual([batchFailures(), ["hello"]]);
  });
});

test("acknowledges the neighbour of a hung record, and then starts no handler", async () => {
  const hung = Promise.withResolvers<void>();
  const handler = vi.fn(({ body }: SQSRecord) => body === "a1" && hung.promise);
  const onProblem = vi.fn();
  const handle = onceInLambda(handler, { store: memoryStore(), handlerTimeout: 60_000, onProblem });
  const Records = [aFifoRecord("a", "a1"), aFifoRecord("a", "a2"), aFifoRecord("b", "b1")];
  const response = await handle({ Records }, { getRemainingTimeInMillis: () => 4 });
  expect(response).toEqual(batchFailures("a1", "a2"));
  expect(onProblem.mock.calls).toMatchObject([[{ code: "TIMEOUT" }]]);
  hung.resolve();
  await new Promise(setImmediate);
  expect(handler).toHaveBeenCalledTimes(2);
});
