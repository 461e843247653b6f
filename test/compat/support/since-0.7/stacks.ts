import type { App } from "aws-cdk-lib";
import type { IVpc } from "aws-cdk-lib/aws-ec2";
import type { ISecret } from "aws-cdk-lib/aws-secretsmanager";
import { importFrom, requireCdk } from "../checkout.ts";
import { keysSince07 } from "./keys.ts";

/** Adds Lambda consumers under edition 2027, and a `GatewayService`. */
export async function addStacksSince07(checkout: string, app: App): Promise<void> {
  const cdk = requireCdk(checkout);
  const { aws_lambda: lambda } = cdk;
  const infra = await importFrom(checkout, "infra/index.ts");
  const us = infra.getBrokerStack(infra.buildNetwork(app, infra.readNetwork(keysSince07)), "us");
  const stack = new cdk.Stack(app, "SeventhApplication", {
    env: { region: "us-east-1", account: "111111111111" },
  });
  const consumer = new lambda.Function(stack, "Consumer", {
    runtime: lambda.Runtime.NODEJS_24_X,
    handler: "index.handler",
    code: lambda.Code.fromInline("exports.handler = async () => {};"),
    deadLetterQueue: cdk.aws_sqs.Queue.fromQueueArn(
      stack,
      "Failed",
      "arn:aws:sqs:us-east-1:111111111111:failed",
    ),
  });
  us.queue("orders").addConsumer(consumer);
  us.queue("orders.fifo").addConsumer(consumer);
  us.topic("news").addConsumer(consumer);
  const domainName = "mq.example.com";
  new infra.GatewayService(stack, "Gateway", {
    broker: us,
    vpc: new cdk.aws_ec2.Vpc(stack, "Vpc", { maxAzs: 2 }) as IVpc,
    certificate: new cdk.aws_certificatemanager.Certificate(stack, "Certificate", { domainName }),
    domainName,
    hostedZone: new cdk.aws_route53.HostedZone(stack, "Zone", { zoneName: "example.com" }),
    users: new cdk.aws_secretsmanager.Secret(stack, "Users") as ISecret,
    destinations: ["jobs", "topic://news"],
  });
}
