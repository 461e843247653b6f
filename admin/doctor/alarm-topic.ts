import { GetTopicAttributesCommand, type SNSClient } from "@aws-sdk/client-sns";
import { isAccessDenied } from "../../aws/errors.ts";
import { describeFailure } from "../../core/error-text.ts";
import { isServiceAdmitted } from "./resource-policy.ts";

const service = "cloudwatch.amazonaws.com";
const keyGrant = `kms:Decrypt and kms:GenerateDataKey* to ${service}`;

interface AlarmAccess {
  /** Why no alarm can reach the topic, and what to do. */
  readonly obstacle?: string;
  /**
   * What could not be checked. A doubt does not fail the check, because such a topic usually works.
   */
  readonly doubts: readonly string[];
}

/** Judges whether the CloudWatch alarms of an account may publish to a topic. */
export async function checkAlarmAccess(
  sns: SNSClient,
  topicArn: string,
  account: string,
): Promise<AlarmAccess> {
  const { KmsMasterKeyId: key, Policy: policy } = await readAttributes(sns, topicArn);
  if (key?.endsWith("alias/aws/sns")) {
    const obstacle =
      `CloudWatch cannot publish to ${topicArn}, because it may not use the key alias/aws/sns. ` +
      `Use a customer managed key whose policy allows ${keyGrant}.`;
    return { obstacle, doubts: [] };
  }
  const request = { service, account, action: "sns:Publish", resourceArn: topicArn };
  const isAdmitted = policy ? isServiceAdmitted(policy, request) : true;
  if (isAdmitted === false) {
    const obstacle =
      `CloudWatch cannot publish to ${topicArn}, because of the topic's policy. ` +
      `Allow sns:Publish to ${service} for account ${account}, and do not deny it.`;
    return { obstacle, doubts: [] };
  }
  const doubts: string[] = [];
  if (isAdmitted === undefined) doubts.push("A condition of its policy could not be checked.");
  if (key) doubts.push(`Its key ${key} must be customer managed, and allow ${keyGrant}.`);
  return { doubts };
}

async function readAttributes(sns: SNSClient, topicArn: string): Promise<Record<string, string>> {
  try {
    return (await sns.send(new GetTopicAttributesCommand({ TopicArn: topicArn }))).Attributes ?? {};
  } catch (cause) {
    if (!isAccessDenied(cause)) throw cause;
    throw new Error(
      `your role lacks sns:GetTopicAttributes on ${topicArn} (${describeFailure(cause)}). Deploy ` +
        "grantOperate or grantReadOnly for it. A topic in another account must allow that too",
      { cause },
    );
  }
}
