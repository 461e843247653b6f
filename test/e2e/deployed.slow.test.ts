import { DescribeStacksCommand } from "@aws-sdk/client-cloudformation";
import { InvokeCommand } from "@aws-sdk/client-lambda";
import { HeadBucketCommand } from "@aws-sdk/client-s3";
import {
  CreateTopicCommand,
  ListSubscriptionsByTopicCommand,
  PublishCommand,
} from "@aws-sdk/client-sns";
import { CreateQueueCommand, SendMessageCommand } from "@aws-sdk/client-sqs";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import type { DoctorCheck } from "../../admin/index.ts";
import { sha256 } from "../../aws/crypto/keys.ts";
import { createDynamoStateStore } from "../../aws/dynamodb/state-store.ts";
import { getBrokerAddresses } from "../../core/destination/addresses.ts";
import { brokerId } from "../../core/ids.ts";
import { countMessages, createBodies, waitForOutcome } from "../../local/demo/context.ts";
import { receiveBodies } from "../../local/demo/plain-sdk.ts";
import { runScenarios } from "../../local/demo/scenarios.ts";
import { createStage } from "../local/scenes/stage.ts";
import { regions, type Variables } from "../support/e2e/account.ts";
import { type Cloud, openConfirmedCloud, startMiniStackCloud } from "../support/e2e/cloud.ts";
import {
  deleteEmulatorLogGroups,
  listDeployedResources,
} from "../support/e2e/deployed-resources.ts";
import { prepareMiniStack } from "../support/e2e/may-run.ts";
import { createDeployedContext, scenes } from "../support/e2e/scenes.ts";
import { shortenVisibility } from "../support/e2e/visibility.ts";
import { runsReleaseTests } from "../support/release-only.ts";
import {
  Actors,
  type BrokerName,
  largeBody,
  listTexts,
  polling,
  timeoutMs,
} from "./deployed/actors.ts";
import { applicationScenarios } from "./deployed/applications.ts";
import { checkLoopDetection } from "./deployed/loops.ts";
import {
  aloneNetwork,
  bridge,
  confirmedAccount,
  example,
  extended,
  network,
  run,
  salesArn,
  salesTopic,
} from "./deployed/networks.ts";
import { operatorScenarios } from "./deployed/operations.ts";
import { stopBroker } from "./deployed/outage.ts";
import { checkRefunds, checkRefundsPause, refundsApp } from "./deployed/refunds.ts";
import { checkVerify } from "./deployed/verify.ts";
import { checkStandbyReplay } from "./deployed/verify-standby.ts";

if (run) vi.setConfig({ testTimeout: 60 * 60_000 });

describe("the example deployed by the CDK, with IAM enforced", () => {
  let actors: Actors;
  let cloud: Cloud;
  let assembly: string;
  let skipReason: string | undefined;

  beforeAll(async () => {
    if (run && confirmedAccount) {
      cloud = await openConfirmedCloud({ id: confirmedAccount, env: process.env as Variables });
    } else {
      const prepared = await prepareMiniStack(process.env);
      if ("why" in prepared) {
        skipReason = prepared.why;
        return;
      }
      cloud = await startMiniStackCloud(prepared.command);
    }
    await cloud.bootstrap(Object.values(regions));
    for (const name of ["operators", "viewers"]) await new Actors(cloud).createNamedRole(name);
  });
  afterAll(() => cloud?.stop());

  // Each test continues from the state that the previous one left.
  beforeEach(({ skip }) => {
    skip(skipReason !== undefined, skipReason);
    actors = new Actors(cloud);
  });
  afterEach(async ({ task }) => {
    if (skipReason !== undefined) return;
    await actors.close();
    // SpanMQ survives many denials by retrying or falling back, so a test can pass despite one.
    const denials = cloud.takeDenials();
    if (task.result?.state !== "fail" && denials.length === 0) return;
    skipReason = "the step before it failed";
    const details = denials.join("\n") || cloud.readLogTail();
    if (details) throw new Error(details); // Reported in addition to the test's own error.
  });

  const getLocation = (broker: BrokerName) => ({
    id: brokerId(broker),
    region: regions[broker],
    account: cloud.account,
  });
  const at = (broker: BrokerName) => getBrokerAddresses(network, getLocation(broker), sha256);
  const running = () => ({ ...cloud, brokers: [getLocation("us"), getLocation("eu")] });
  const getSqs = (broker: BrokerName) => cloud.clientsFor(regions[broker]).sqs;
  const sendToUs = async (queue: string, texts: readonly string[]) => {
    const QueueUrl = at("us").queueUrl(at("us").ingressQueue);
    const destination = { DataType: "String", StringValue: queue };
    for (const MessageBody of texts)
      await getSqs("us").send(
        new SendMessageCommand({ QueueUrl, MessageBody, MessageAttributes: { destination } }),
      );
  };
  const receiveFrom = (broker: BrokerName, queue: string, count: number) =>
    receiveBodies(getSqs(broker), at(broker).queueUrl(at(broker).queue(queue)), count, timeoutMs);
  const waitForIdleControl = (broker: BrokerName) => {
    const countEvents = () =>
      countMessages({ network: running(), at }, broker, at(broker).controlQueue);
    return waitForOutcome(async () => (await countEvents()) === 0, timeoutMs);
  };
  /** Sends Delete to the stack's custom resource and returns its error message, if any. */
  const requestDeletion = async (broker: BrokerName): Promise<unknown> => {
    const { lambda, dynamodb } = cloud.clientsFor(regions[broker]);
    const stored = await createDynamoStateStore({
      dynamo: dynamodb,
      table: at(broker).stateTable,
      now: Date.now,
    }).read("broker", "", "broker");
    const event = {
      RequestType: "Delete",
      ResourceProperties: { slice: JSON.stringify(stored?.value.config) },
    };
    const invoke = new InvokeCommand({
      FunctionName: `spanmq-${network}-${broker}-deployment`,
      Payload: JSON.stringify(event),
    });
    const { Payload } = await lambda.send(invoke);
    return JSON.parse(Payload?.transformToString() ?? "{}").errorMessage;
  };
  /** A probe that reached a broker during its deployment stays in the queue until its retry. */
  const waitForIdleLinks = async () => {
    const admin = await actors.openAdmin("viewers");
    const listBusy = async () =>
      (await admin.status()).links.filter(({ inbound }) => inbound !== 0);
    await expect.poll(listBusy, { timeout: timeoutMs, interval: 1_000 }).toEqual([]);
  };
  const openBridge = async () => (await actors.openAdmin()).getBridge(bridge.name);
  const listSalesSubscriptions = async () => {
    const command = new ListSubscriptionsByTopicCommand({ TopicArn: salesArn });
    return (await cloud.clientsFor(regions.us).sns.send(command)).Subscriptions ?? [];
  };
  const destroy = (broker: BrokerName) => cloud.destroy(assembly, `spanmq-${network}-${broker}`);
  const listResources = async (region: string, name = network) => {
    if (cloud.isEmulated) await deleteEmulatorLogGroups(cloud.clientsFor(region), name);
    return listDeployedResources(cloud.clientsFor(region), name);
  };
  const listAllResources = async () => [
    ...(await listResources(regions.us)),
    ...(await listResources(regions.eu)),
  ];
  /** AWS's listings can show a resource for a minute after its deletion. */
  const expectNoResources = () =>
    expect
      .poll(async () => (await listAllResources()).flatMap(({ names }) => names), {
        timeout: timeoutMs,
        interval: 3_000,
      })
      .toEqual([]);

  test("passes every check of the demo", async () => {
    assembly = await cloud.deploy(example);
    // Cold starts and start-up events can use up the minute that a client waits for its broker.
    await waitForIdleControl("us");
    await waitForIdleControl("eu");
    const application = await actors.signInEverywhere(
      ["orders.>", "bulk.>", "topic://prices.eur"],
      example,
    );
    const checks = await runScenarios({ ...running(), ...application }, () => {}, network);
    expect(checks.map(({ name, actual }) => [name, actual])).toEqual(
      checks.map(({ name, expected }) => [name, expected]),
    );
  });

  test("passes every check of doctor, with a latency for each link", async () => {
    const { checks } = await (await actors.openAdmin()).doctor({ timeoutMs });
    // A real account may have a low Lambda quota.
    const isExpected = ({ kind, result }: DoctorCheck) =>
      result === "ok" || (kind === "concurrency" && result === "warning");
    expect(checks.filter((check) => !isExpected(check))).toEqual([]);
    expect(checks.filter(({ latencyMs = 0 }) => latencyMs > 0)).toHaveLength(4);
  });

  test.runIf(runsReleaseTests)(
    "passes verify with an application's roles",
    { timeout: 20 * 60_000 },
    (context) => checkVerify(actors, `${assembly}.jsonc`, context),
  );

  test("moves a message over a JMS bridge, and stops the bridge", async () => {
    await sendToUs("queue://archive.in", ["first"]);
    expect(await receiveFrom("eu", "archive.out", 1)).toEqual(["first"]);
    expect(await (await openBridge()).stop()).toMatchObject({ state: "stopped" });
  });

  test("adds a connector and a destination in a second deployment", async () => {
    await cloud.clientsFor(regions.us).sns.send(new CreateTopicCommand({ Name: salesTopic }));
    const emulated: BrokerName[] = cloud.isEmulated ? ["us", "eu"] : [];
    const restores = await Promise.all(
      emulated.map((broker) => shortenVisibility(getSqs(broker), at(broker).prefix)),
    );
    assembly = await cloud.deploy(extended, refundsApp);
    for (const restore of restores) await restore();
    await sendToUs("queue://invoices.paid", createBodies("invoice", 10));
    expect((await receiveFrom("eu", "invoices.paid", 10)).toSorted()).toEqual(
      createBodies("invoice", 10).toSorted(),
    );
  });

  test("has added a queue with its functions in both regions in that deployment", () =>
    checkRefunds(actors));

  test("lets an operator pause and resume one of those functions", () => checkRefundsPause(actors));

  test("keeps the bridge's state and counters across the deployment, and starts it", async () => {
    const archive = await openBridge();
    await sendToUs("queue://archive.in", ["second"]);
    await expect
      .poll(archive.status, polling)
      .toMatchObject({ state: "stopped", waiting: 1, counters: { messageCount: 1 } });
    await archive.start();
    expect(await receiveFrom("eu", "archive.out", 1)).toEqual(["second"]);
  });

  test.runIf(runsReleaseTests)(
    "passes the same two-broker scenes as the local runtime",
    async () => {
      const destinations = scenes.flatMap(({ prefix }) => [`${prefix}.>`, `topic://${prefix}.>`]);
      const application = await actors.signInEverywhere(destinations);
      const ground = createDeployedContext(application, network, (at) =>
        getLocation(at === "a" ? "us" : "eu"),
      );
      const failed = (scene: string) => (error: unknown) => `${scene} ${error}`;
      const play = (scene: (typeof scenes)[number]) =>
        scene.play(createStage(ground, scene, expect)).then(() => [], failed(scene.rule));
      expect((await Promise.all(scenes.map(play))).flat()).toEqual([]);
      expect(scenes).toHaveLength(5);
      await ground.leave();
    },
  );

  test("copies the messages of an existing topic in us to a composite topic in eu", async () => {
    const { sns } = cloud.clientsFor(regions.us);
    await expect.poll(listSalesSubscriptions, polling).toHaveLength(1);
    for (const size of ["small", "large"]) {
      const MessageAttributes = { size: { DataType: "String", StringValue: size } };
      await sns.send(new PublishCommand({ TopicArn: salesArn, Message: size, MessageAttributes }));
    }
    // A surplus copy that arrives later makes the deletion of eu fail below.
    expect((await receiveFrom("eu", "sales.all", 2)).toSorted()).toEqual(["large", "small"]);
    expect(await receiveFrom("eu", "sales.large", 1)).toEqual(["large"]);
  });

  test("recovers the backlog of us from its copies in eu, each message once", async () => {
    const sent = createBodies("kept", 9);
    await sendToUs("queue://orders.kept", sent);
    const producer = await actors.connect("us", { send: ["orders.kept"] });
    await producer.send("queue://orders.kept", largeBody);
    const countKept = (broker: BrokerName) =>
      countMessages({ network: running(), at }, broker, at(broker).queue("orders.kept"));
    await expect.poll(() => countKept("us"), polling).toBe(10);
    const admin = await actors.openAdmin();
    const brokers = { from: "us", to: "eu" };
    const restartUs = await stopBroker(cloud, at("us"));
    expect(await admin.promote(brokers)).toMatchObject({ total: 10, sent: 10 });
    // us returns, and sends its own messages too. eu must drop one of each pair.
    await restartUs();
    await expect.poll(() => countKept("us"), polling).toBe(0);
    await waitForIdleLinks();
    const received = await actors.collect("eu", "queue://orders.kept");
    await expect.poll(() => received.length, polling).toBe(10);
    await admin.endPromotion(brokers);
    await expect.poll(() => countKept("eu"), polling).toBe(0);
    expect(listTexts(received).toSorted()).toEqual([...sent, "large"]);
  });

  const scenarios = { ...applicationScenarios, ...operatorScenarios };
  for (const [title, scenario] of Object.entries(scenarios))
    test
      .runIf(runsReleaseTests || title in applicationScenarios)
      .concurrent(title, async (context) => {
        const ownActors = new Actors(cloud);
        await scenario(ownActors, context).finally(() => ownActors.close());
      });

  test.concurrent("passes verify's standby check", (context) => checkStandbyReplay(cloud, context));

  test.runIf(runsReleaseTests)(
    "runs a Lambda pipeline, and a job that schedules itself 24 times",
    (context) => checkLoopDetection(actors, context),
  );

  test("denies what a role was not granted", async () => {
    const producer = await actors.connect("us", { send: ["orders.new"] });
    await expect(producer.publish("topic://prices.eur", "denied")).rejects.toThrow();
    const id = `dedup-${"0".repeat(32)}`;
    await expect(producer.cancelScheduled("queue://bulk.jobs", id)).rejects.toThrow();
    const viewer = await actors.openAdmin("viewers");
    await expect(
      viewer.purge({ broker: "us", destination: "queue://orders.new" }),
    ).rejects.toThrow();
    const consumer = await actors.connect("us", { consume: ["orders.new"] });
    await consumer.subscribe("topic://prices.eur", () => {});
    await expect(consumer.ready()).rejects.toMatchObject({ code: "ACCESS_DENIED" });
    await consumer.close();
    // Only an emulator that this process has started reports its denials.
    if (run) return;
    expect(cloud.takeDenials()).toEqual([
      expect.stringMatching(/-send-\w+ may not sns:Publish on .*-t-prices-eur$/),
      expect.stringMatching(/-send-\w+ may not dynamodb:UpdateItem on .*cancelled\|queue:..bulk/),
      expect.stringMatching(/-viewers may not sqs:PurgeQueue on .*-q-orders-new$/),
      expect.stringMatching(/-consume-\w+ may not dynamodb:.*approval#consumer:topic:prices-eur/),
    ]);
  });

  test("refuses deletion while a queue holds a message, names it and keeps working", async () => {
    await sendToUs("queue://orders.left", ["still here"]);
    await waitForOutcome(
      async () =>
        (await countMessages({ network: running(), at }, "us", at("us").queue("orders.left"))) ===
        1,
      timeoutMs,
    );
    // Invoke the function directly. After a failed Delete, CloudFormation keeps the resources that
    // the custom resource depends on, but MiniStack deletes them.
    const refusal = /^broker us still holds messages.*: spanmq-\w+-us-q-orders-left \(1\)\./;
    let errorMessage = "";
    // Messages that the scenes parked may still be in transit.
    await waitForOutcome(async () => {
      errorMessage = String(await requestDeletion("us"));
      return refusal.test(errorMessage);
    }, timeoutMs);
    expect(errorMessage).toMatch(refusal);
    await sendToUs("queue://invoices.paid", ["afterwards"]);
    expect(await receiveFrom("eu", "invoices.paid", 1)).toEqual(["afterwards"]);
    expect(await receiveFrom("us", "orders.left", 1)).toEqual(["still here"]);
  });

  test("leaves no resources when us is destroyed first", async () => {
    for (const { service, names } of await listAllResources())
      expect(names, service).not.toEqual([]);
    const { s3 } = cloud.clientsFor(regions.eu);
    const findJournal = () => s3.send(new HeadBucketCommand({ Bucket: at("eu").journalBucket }));
    await findJournal();
    await waitForIdleLinks();
    await destroy("us");
    await destroy("eu");
    await expectNoResources();
    await expect
      .poll(() => findJournal().catch((error) => error.name), {
        timeout: timeoutMs,
        interval: 3_000,
      })
      .toBe("NotFound");
  });

  test.runIf(runsReleaseTests)(
    "redeploys under the same names, and leaves no resources when eu is destroyed first",
    async () => {
      assembly = await cloud.deploy(extended);
      await sendToUs("queue://invoices.paid", ["again"]);
      expect(await receiveFrom("eu", "invoices.paid", 1)).toEqual(["again"]);
      // Until us has processed its start-up events, it sends probes that eu counts as messages.
      await waitForIdleControl("us");
      await waitForIdleLinks();
      await destroy("eu");
      await destroy("us");
      await expectNoResources();
    },
  );

  test("keeps the existing topic, without the broker's subscriptions", async () => {
    await expect.poll(listSalesSubscriptions, { timeout: timeoutMs, interval: 3_000 }).toEqual([]);
  });

  test.runIf(runsReleaseTests)(
    "rolls back a failed first deployment, and keeps a queue that is not its own",
    async () => {
      const { queue } = getBrokerAddresses(aloneNetwork, getLocation("us"), sha256);
      await getSqs("us").send(new CreateQueueCommand({ QueueName: queue("taken") }));
      // The adoption fails after the stack has created its tables.
      const broker = { region: regions.us, queues: ["taken"], adoptedDestinations: ["taken"] };
      await expect(
        cloud.deploy({ network: aloneNetwork, brokers: { us: broker } }),
      ).rejects.toThrow("was not created on first use");
      const { Stacks } = await cloud
        .clientsFor(regions.us)
        .cloudFormation.send(new DescribeStacksCommand({ StackName: `spanmq-${aloneNetwork}-us` }));
      expect(Stacks).toMatchObject([{ StackStatus: "ROLLBACK_COMPLETE" }]);
      const listNames = async () =>
        (await listResources(regions.us, aloneNetwork)).flatMap(({ names }) => names);
      await expect
        .poll(listNames, { timeout: timeoutMs, interval: 3_000 })
        .toEqual([expect.stringContaining(queue("taken"))]);
    },
  );

  test.runIf(runsReleaseTests)("reports the remaining messages through cdk destroy", async () => {
    const alone = await cloud.deploy({
      network: aloneNetwork,
      brokers: { us: { region: regions.us, queues: ["kept"] } },
    });
    const kept = getBrokerAddresses(aloneNetwork, getLocation("us"), sha256);
    await getSqs("us").send(
      new SendMessageCommand({
        QueueUrl: kept.queueUrl(kept.queue("kept")),
        MessageBody: "still here",
      }),
    );
    await expect(cloud.destroy(alone, `spanmq-${aloneNetwork}-us`)).rejects.toThrow(
      /broker us still holds messages.*: spanmq-\w+alone-us-q-kept \(1\)\./,
    );
  });
});
