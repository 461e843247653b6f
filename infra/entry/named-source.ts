// Works out which bucket, rule or topic a CDK target names, and whether `entrySources` includes it.

import { type CfnResource, Reference, Stack, Token, Tokenization } from "aws-cdk-lib";
import type { CfnEventBus, CfnRule } from "aws-cdk-lib/aws-events";
import type { PolicyStatement } from "aws-cdk-lib/aws-iam";
import type { CfnBucket, IBucket } from "aws-cdk-lib/aws-s3";
import type { CfnTopic } from "aws-cdk-lib/aws-sns";
import type { IConstruct } from "constructs";

export interface NamedSource {
  /** The ARN after its partition. A name that CloudFormation will choose is empty. */
  readonly path: string;
  readonly account: string | undefined;
  readonly bucket?: IBucket | undefined;
}

/** Reads the condition of the statement with which a CDK target admits its source. */
export function readSource(scope: IConstruct, { conditions }: PolicyStatement): NamedSource {
  const keys = Object.assign({}, ...Object.values<object>(conditions));
  const [arn = ""]: string[] = [keys["aws:SourceArn"] ?? []].flat();
  const token = Tokenization.reverse(arn, { failConcat: false });
  const source =
    token && Reference.isReference(token)
      ? describeResource(token.target as CfnResource)
      : { path: toPath(arn), account: arn.split(":")[4] || keys["aws:SourceAccount"] };
  const bucket = findBucket(scope, arn);
  return bucket ? { ...source, account: bucket.env.account, bucket } : source;
}

/**
 * Whether synthesis can tell that `sources` includes the source.
 *
 * @param bucketOwner Only this account's buckets are admitted by their ARN.
 */
export function isAdmitted(
  sources: readonly string[],
  { path, account, bucket }: NamedSource,
  bucketOwner: string,
): boolean {
  if (account !== undefined && sources.includes(account)) return true;
  if (bucket && areDifferent(bucketOwner, account)) return false;
  return sources.some((each) => each.startsWith("arn:") && matchesPattern(toPath(each), path));
}

/** Whether two accounts or regions are both known at synthesis, and differ. */
export function areDifferent(first: string | undefined, second: string | undefined): boolean {
  return [first, second].every((each) => each && !Token.isUnresolved(each)) && first !== second;
}

/** A resource of this app has a token for its ARN, even if its name is fixed. */
function describeResource(resource: CfnResource): NamedSource {
  const stack = Stack.of(resource);
  const { account, region } = stack;
  function read(name: string | undefined): string {
    const resolved: unknown = stack.resolve(name);
    if (resolved === undefined) return "";
    return typeof resolved === "string" ? resolved : Token.asString(resolved);
  }
  switch (resource.cfnResourceType) {
    case "AWS::S3::Bucket":
      return { account, path: `s3:::${read((resource as CfnBucket).bucketName)}` };
    case "AWS::SNS::Topic":
      return {
        account,
        path: `sns:${region}:${account}:${read((resource as CfnTopic).topicName)}`,
      };
    case "AWS::Events::Rule": {
      const { eventBusName, name } = resource as CfnRule;
      const bus = eventBusName && eventBusName !== "default" ? `${readBusName(eventBusName)}/` : "";
      return { account, path: `events:${region}:${account}:rule/${bus}${read(name)}` };
    }
    default:
      return { account, path: "" };
  }
}

/** A rule refers to its bus by name, by ARN, or with a token for a bus of this app. */
function readBusName(bus: string): string {
  const token = Tokenization.reverse(bus, { failConcat: false });
  if (!token || !Reference.isReference(token)) return bus.replace(/^arn:.*?:event-bus\//, "");
  return String(Stack.of(token.target).resolve((token.target as CfnEventBus).name));
}

/** The CDK gives a bucket this child before it binds the first notification's target. */
function findBucket(scope: IConstruct, arn: string): IBucket | undefined {
  const buckets = scope.node.root.node
    .findAll()
    .filter(({ node }) => node.tryFindChild("Notifications"));
  return (buckets as IBucket[]).find(({ bucketArn }) => bucketArn === arn);
}

/** An imported resource's partition is often a token. */
function toPath(arn: string): string {
  return arn.split(":").slice(2).join(":");
}

function matchesPattern(pattern: string, text: string): boolean {
  return new RegExp(`^${pattern.replace(/[.+]/g, "\\$&").replaceAll("*", ".*")}$`).test(text);
}
