import { describe, expect, test } from "vitest";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { simulate } from "../support/simulator/network.ts";
import { consume } from "../support/simulator/shortcuts.ts";
import { activeMqDefaults } from "./network-input.ts";
import { describeMissingFile, readRecordings } from "./recording.ts";

type VirtualDestination = NonNullable<
  NetworkInput["brokers"][string]["virtualDestinations"]
>[number];

interface VirtualTopic {
  readonly name: string;
  readonly prefix: string;
  readonly postfix: string;
}

type VirtualCase = { readonly id: string } & (
  | {
      readonly category: "virtual-topic-mapping";
      readonly input: { virtualTopic: VirtualTopic };
      readonly output: { virtualDestination: string; mappedDestinations: string };
    }
  | {
      readonly category: "virtual-topic-queue";
      readonly input: { virtualTopic: VirtualTopic; publishedTo: string; queueConsumer: string };
      readonly output: { queueReceives: boolean };
    }
  | {
      readonly category: "mirrored-queue";
      readonly input: { prefix: string | null; postfix: string | null; sentTo: string };
      readonly output: { mirrorTopics: readonly string[] };
    }
);

const file = "activemq/names.json";
const cases = readRecordings<VirtualCase>(file, "cases") ?? [];

describe(`virtual destinations use ActiveMQ's names: ${file}`, () => {
  if (cases.length === 0) test.todo(describeMissingFile(file));

  test.for(cases.filter((entry) => entry.category === "virtual-topic-mapping"))(
    "$id: copies between names that match $output",
    async ({ input, output }) => {
      const topic = output.virtualDestination.replaceAll(/[*>]/g, "x");
      const queue = output.mappedDestinations.replaceAll(/[*>]/g, "x");
      expect(await countCopies(toRule(input.virtualTopic), topic, queue)).toBe(1);
    },
  );

  test.for(cases.filter((entry) => entry.category === "virtual-topic-queue"))(
    "$id: $input.publishedTo reaches $input.queueConsumer: $output.queueReceives",
    async ({ input: { virtualTopic, publishedTo, queueConsumer }, output }) => {
      const count = await countCopies(toRule(virtualTopic), publishedTo, queueConsumer);
      expect(count).toBe(output.queueReceives ? 1 : 0);
    },
  );

  test.for(cases.filter((entry) => entry.category === "mirrored-queue"))(
    "$id: mirrors $input.sentTo to $output.mirrorTopics",
    async ({ input: { prefix, postfix, sentTo }, output: { mirrorTopics } }) => {
      const rule = {
        mirroredQueue: ">",
        prefix: prefix ?? undefined,
        postfix: postfix ?? undefined,
      };
      expect(await countCopies(rule, sentTo, mirrorTopics.join())).toBe(mirrorTopics.length);
    },
  );
});

function toRule({ name, ...options }: VirtualTopic): VirtualDestination {
  return { virtualTopic: name, ...options };
}

/** Sends one message to `source` and counts the copies that a consumer of `target` receives. */
async function countCopies(
  rule: VirtualDestination,
  source: string,
  target: string,
): Promise<number> {
  const broker = {
    region: "eu-west-1",
    autoCreateDestinations: ["queue://>", "topic://>"],
    useVirtualTopics: false,
    virtualDestinations: [rule],
  };
  const net = await simulate({
    network: "oracle",
    defaults: activeMqDefaults,
    brokers: { a: broker },
  });
  const client = await consume(net, "a", target);
  net.send("a", source, ["hello"]);
  await net.run();
  return client.bodies().length;
}
