import { Stack } from "aws-cdk-lib";
import { Effect, PolicyStatement } from "aws-cdk-lib/aws-iam";
import type { CfnFunction } from "aws-cdk-lib/aws-lambda";
import type { AmqpEndConfig, VpcConfig } from "../../core/config/schema/amqp.ts";
import type { BrokerFunction } from "../constructs/function.ts";

/** Lambda requires these on all resources, to manage a function's network interfaces. */
const networkActions = [
  "ec2:CreateNetworkInterface",
  "ec2:DescribeNetworkInterfaces",
  "ec2:DescribeSubnets",
  "ec2:DeleteNetworkInterface",
  "ec2:AssignPrivateIpAddresses",
  "ec2:UnassignPrivateIpAddresses",
];

/** Takes ids, so that synthesis needs no look-up in the account. */
export function attachToVpc(handler: BrokerFunction, vpc: VpcConfig): void {
  (handler.function.node.defaultChild as CfnFunction).vpcConfig = vpc;
  handler.allow({ actions: networkActions, resources: ["*"] });
  // Only calls from the function's own code carry this key, so Lambda itself is not denied.
  handler.role.addToPrincipalPolicy(
    new PolicyStatement({
      effect: Effect.DENY,
      actions: networkActions,
      resources: ["*"],
      conditions: { ArnLike: { "lambda:SourceFunctionArn": "arn:*:lambda:*:*:function:*" } },
    }),
  );
}

/** Lets the function read the secret that the network file names for an AMQP end. */
export function grantLogin(handler: BrokerFunction, end: AmqpEndConfig | undefined): void {
  if (!end?.credentials) return;
  const { secretId, encryptionKey } = end.credentials;
  const { partition, region, account } = Stack.of(handler);
  // Secrets Manager appends six random characters to the name. An ARN may leave them out.
  const resources = secretId.startsWith("arn:")
    ? [secretId, `${secretId}-??????`]
    : [`arn:${partition}:secretsmanager:${region}:${account}:secret:${secretId}-??????`];
  handler.allow({ actions: ["secretsmanager:GetSecretValue"], resources });
  handler.allow({
    actions: ["kms:Decrypt"],
    resources: encryptionKey ? [encryptionKey] : [],
    conditions: { StringLike: { "kms:ViaService": "secretsmanager.*" } },
  });
}
