import {
  AuthorizationErrorException,
  FilterPolicyLimitExceededException,
  InvalidParameterException,
  SNSClient,
  SNSServiceException,
  SubscriptionLimitExceededException,
} from "@aws-sdk/client-sns";
import { describe, expect, test } from "vitest";
import { createSnsSubscriptions } from "../../../aws/sns/subscriptions.ts";
import { useEmulatorWorlds } from "../../support/worlds/emulator-world.ts";
import { openMemoryWorld } from "../../support/worlds/memory-world.ts";
import { usToEu } from "../../support/worlds/world.ts";
import { subscriptionsContract } from "../contracts/subscriptions.ts";
import { addressResolver, prices, stubSns, unused } from "../fixtures.ts";

subscriptionsContract("memory subscriptions", openMemoryWorld);
subscriptionsContract("AWS subscriptions", useEmulatorWorlds());

const anywhere = {
  region: "us-east-1",
  maxAttempts: 1,
  credentials: { accessKeyId: "test", secretAccessKey: "test" },
};

const said = { message: "", $metadata: {} };
const denied = new AuthorizationErrorException(said);
const tooMany = new FilterPolicyLimitExceededException(said);
const throttled = new SNSServiceException({ name: "Throttled", $fault: "client", ...said });

describe("SNS subscriptions", () => {
  test("aborts calls before the destination's lease ends, regardless of the client's timeout", async () => {
    const signals: unknown[] = [];
    const handle = async (
      _request: unknown,
      { abortSignal }: { readonly abortSignal?: unknown } = {},
    ) => {
      signals.push(abortSignal);
      throw new Error("unanswered");
    };
    const sns = new SNSClient({ ...anywhere, requestHandler: { handle } as never });
    const subscriptions = createSnsSubscriptions({ addressResolver, sns, peerSns: unused });
    await expect(subscriptions.subscribe(prices, { to: "link", link: usToEu })).rejects.toThrow(
      "unanswered",
    );
    await expect(
      subscriptions.unsubscribe("arn:aws:sns:us-east-1:000000000000:t:1"),
    ).rejects.toThrow("unanswered");
    expect(signals).toEqual([expect.any(AbortSignal), expect.any(AbortSignal)]);
  });

  test("reports a cross-account link as pending and redrives to its undelivered queue", async () => {
    const calls: unknown[] = [];
    const sns = stubSns(
      (input) => calls.push(input) && { SubscriptionArn: "pending confirmation" },
    );
    const subscriptions = createSnsSubscriptions({ addressResolver, sns, peerSns: unused });
    expect(await subscriptions.subscribe(prices, { to: "link", link: usToEu })).toBe("pending");
    expect(calls).toEqual([
      {
        TopicArn: "arn:aws:sns:us-east-1:000000000000:spanmq-net-us-t-prices",
        Protocol: "sqs",
        Endpoint: "arn:aws:sqs:eu-west-1:000000000000:spanmq-net-eu-in-us-us_-eu",
        Attributes: {
          RedrivePolicy:
            '{"deadLetterTargetArn":"arn:aws:sqs:us-east-1:000000000000:spanmq-net-us-sys-undelivered-us_-eu"}',
        },
      },
    ]);
  });

  test("explains a topic's quota of subscriptions", async () => {
    const sns = stubSns(() => {
      throw new SubscriptionLimitExceededException(said);
    });
    const subscriptions = createSnsSubscriptions({ addressResolver, sns, peerSns: unused });
    await expect(subscriptions.subscribe(prices, { to: "feed" })).rejects.toThrow(/SNS quota/);
  });

  test("confirms in the topic's region and requires authentication to unsubscribe", async () => {
    const calls: unknown[] = [];
    const peerSns = (at: string) => stubSns((input) => calls.push(at, input) && {});
    const topicArn = "arn:aws:sns:ap-southeast-2:111111111111:spanmq-net-ap-t-prices";
    await createSnsSubscriptions({ addressResolver, sns: stubSns(unused), peerSns }).confirm(
      topicArn,
      "token",
    );
    expect(calls).toEqual([
      "ap-southeast-2",
      { TopicArn: topicArn, Token: "token", AuthenticateOnUnsubscribe: "true" },
    ]);
  });

  test("removes the previous policy when SNS rejects the new one", async () => {
    const policies: string[] = [];
    const sns = stubSns(({ AttributeValue }: { AttributeValue: string }) => {
      policies.push(AttributeValue);
      if (AttributeValue !== "{}") throw new InvalidParameterException(said);
      return {};
    });
    await createSnsSubscriptions({ addressResolver, sns, peerSns: unused }).filter(
      "arn",
      "invalid",
    );
    expect(policies).toEqual(["invalid", "{}"]);
  });

  test.for([
    {
      rule: "ignores a denied attempt to clear a filter",
      error: denied,
      policy: undefined,
      thrown: false,
    },
    { rule: "throws when setting a filter is denied", error: denied, policy: "p", thrown: true },
    {
      rule: "ignores an exceeded filter policy quota",
      error: tooMany,
      policy: "p",
      thrown: false,
    },
    {
      rule: "throws when setting a filter is throttled",
      error: throttled,
      policy: "p",
      thrown: true,
    },
  ])("$rule", async ({ error, policy, thrown }) => {
    const sns = stubSns(() => {
      throw error;
    });
    const telling = createSnsSubscriptions({ addressResolver, sns, peerSns: unused }).filter(
      "arn:aws:sns:us-east-1:000000000000:t:1",
      policy,
    );
    await (thrown ? expect(telling).rejects.toBe(error) : expect(telling).resolves.toBeUndefined());
  });

  test.for([
    { rule: "ignores a missing subscription on unsubscribe", code: "NotFound", thrown: false },
    { rule: "throws when unsubscribing is throttled", code: "Throttled", thrown: true },
  ])("$rule", async ({ code, thrown }) => {
    const sns = stubSns(() => {
      throw new SNSServiceException({ name: code, message: "", $fault: "client", $metadata: {} });
    });
    const ending = createSnsSubscriptions({ addressResolver, sns, peerSns: unused }).unsubscribe(
      "arn:aws:sns:us-east-1:000000000000:t:1",
    );
    await (thrown
      ? expect(ending).rejects.toMatchObject({ name: code })
      : expect(ending).resolves.toBeUndefined());
  });
});
