import { ReceiveMessageCommand } from "@aws-sdk/client-sqs";
import { expect, onTestFinished, test } from "vitest";
import type { Client } from "../../../client/index.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { currentCheckout, importFrom } from "../support/checkout.ts";
import { type Broker, brokers, regions } from "../support/queues.ts";
import { useRelease } from "../support/use-release.ts";
import { deployRelease } from "./account.ts";
import { connectClient, input } from "./applications.ts";

const previous = useRelease();
const texts = Array.from({ length: 10 }, (_, index) => String(index));

async function expectReplies(client: Client): Promise<void> {
  const replies = await Promise.all(texts.map((text) => client.request("orders", text)));
  expect(replies.map(({ text }) => text)).toEqual(texts);
}

test.for(["previous", "current"])(
  "only the %s release's requester reads its replies, and gets all through an upgrade and a promotion",
  async (release, { skip }) => {
    keepInCiIf(release === "previous", skip);
    const checkout = release === "previous" ? previous : currentCheckout;
    const { aws, calls, upgrade, grant } = await deployRelease(previous, input);
    const requester = await grant(previous, "requester", { request: ["orders"] });
    const worker = await grant(previous, "worker", { consume: ["orders"] });
    for (const broker of brokers) {
      const client = await connectClient(previous, worker, broker);
      await client.consume("orders", (request) => client.reply(request, request.text));
      await client.ready();
    }
    async function expectPrivateInbox(broker: Broker): Promise<void> {
      const poll = calls.findLast(
        ({ caller, operation }) => caller === requester.token && operation === "ReceiveMessage",
      );
      const { sqs } = await worker.openContext(broker);
      const receive = sqs.send(new ReceiveMessageCommand({ QueueUrl: poll?.input.QueueUrl }));
      await expect(receive).rejects.toThrow(
        new RegExp(`worker may not sqs:ReceiveMessage on .*-${broker}-s-\\w+-inbox$`),
      );
    }

    const early = await connectClient(previous, requester, "us");
    await expectReplies(early);
    for (const broker of brokers)
      await upgrade(broker, { beforeConfiguration: () => expectReplies(early) });
    await expectReplies(early);
    await early.close();

    await grant(checkout, "requester", { request: ["orders"] });
    const { connect } = await importFrom(checkout, "client/index.ts");
    const client: Client = await connect({
      ...requester.options,
      brokers: brokers.map(requester.at),
    });
    onTestFinished(() => client.close());
    await expectReplies(client);
    await expectPrivateInbox("us");

    aws.fail(regions.us, "error");
    await (await aws.connectAdmin()).promote({ from: "us", to: "eu" });
    await sleep(120_000);
    await expectReplies(client);
    await expectPrivateInbox("eu");
    aws.restore(regions.us);
  },
);
