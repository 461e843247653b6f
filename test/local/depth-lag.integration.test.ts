import {
  CreateQueueCommand,
  GetQueueAttributesCommand,
  ReceiveMessageCommand,
  SendMessageCommand,
} from "@aws-sdk/client-sqs";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { startNetwork } from "../../local/network.ts";
import { startRuntime } from "../../local/runtime.ts";

describe("depthLagSeconds", () => {
  test("delays a queue's counts, but not its messages", async () => {
    vi.useFakeTimers({ toFake: ["Date", "setInterval", "clearInterval"] });
    onTestFinished(() => void vi.useRealTimers());
    const runtime = await startRuntime([], { depthLagSeconds: 60 });
    onTestFinished(() => runtime.stop());
    const { sqs } = runtime.clientsFor("us-east-1");
    const { QueueUrl } = await sqs.send(new CreateQueueCommand({ QueueName: "orders" }));
    const readAfter = async (seconds: number) => {
      vi.advanceTimersByTime(seconds * 1_000);
      const command = new GetQueueAttributesCommand({ QueueUrl, AttributeNames: ["All"] });
      const { Attributes = {} } = await sqs.send(command);
      return {
        visible: Number(Attributes.ApproximateNumberOfMessages),
        inFlight: Number(Attributes.ApproximateNumberOfMessagesNotVisible),
      };
    };

    await sqs.send(new SendMessageCommand({ QueueUrl, MessageBody: "order" }));
    expect(await readAfter(30)).toEqual({ visible: 0, inFlight: 0 });
    const received = await sqs.send(new ReceiveMessageCommand({ QueueUrl }));

    expect(received.Messages).toHaveLength(1);
    expect(await readAfter(31)).toEqual({ visible: 1, inFlight: 0 });
    expect(await readAfter(30)).toEqual({ visible: 0, inFlight: 1 });
  });

  test.for([-1, 0.5, 61])("rejects %d", async (depthLagSeconds) => {
    const network = { network: "lag", brokers: { us: { region: "us-east-1" } } };
    await expect(startNetwork(network, { depthLagSeconds })).rejects.toThrow(
      "depthLagSeconds must be a whole number from 0 to 60",
    );
  });
});
