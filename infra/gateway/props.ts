import type { Duration } from "aws-cdk-lib";
import type { ICertificate } from "aws-cdk-lib/aws-certificatemanager";
import type { IVpc, SubnetSelection } from "aws-cdk-lib/aws-ec2";
import type { ContainerImage, ICluster } from "aws-cdk-lib/aws-ecs";
import type { IHostedZone } from "aws-cdk-lib/aws-route53";
import type { ISecret } from "aws-cdk-lib/aws-secretsmanager";
import type { NameOrDefinition } from "../../core/destination/definition.ts";
import type { GatewayLimits } from "../../gateway/limits.ts";
import type { Broker } from "../application/imported-broker.ts";
import type { AuditTable } from "../constructs/audit-table.ts";
import type { BrokerStack } from "../stack/broker-stack.ts";

/** Says which broker a `GatewayService` serves, where it runs, and who can log in. */
export interface GatewayServiceProps {
  /**
   * A broker of this app, or the result of `Broker.fromNetwork`. Deploy such an imported broker's
   * app first, from the same network file.
   */
  readonly broker: BrokerStack | Broker;
  /** The network of the load balancer and the tasks. */
  readonly vpc: IVpc;
  /** The load balancer's certificate. TLS ends there. */
  readonly certificate: ICertificate;
  /**
   * The logins, as the JSON of `--users-file`. A task reads the secret only when it starts. The
   * secret can use a customer managed key of the same account, if the key's policy lets IAM
   * policies grant access.
   */
  readonly users: ISecret;
  /**
   * The names, patterns or definitions that clients can send to and consume from. IAM cannot keep a
   * sender from the broker's other destinations, so give each login its own rights.
   */
  readonly destinations: readonly NameOrDefinition[];
  /**
   * The host in the URLs. Clients check that the certificate covers it.
   * @default - the load balancer's own name, with a warning
   */
  readonly domainName?: string;
  /**
   * The zone in which to create an alias record for `domainName`.
   * @default - you create the record
   */
  readonly hostedZone?: IHostedZone;
  /**
   * The subnets of the tasks and the load balancer. They need a route to AWS's APIs and to the
   * container images. Without a NAT gateway, set both images, add VPC endpoints for ECR, S3,
   * CloudWatch Logs, Secrets Manager, SQS, SNS and DynamoDB, and add a route to the other brokers'
   * regions.
   * @default - a private subnet in each zone
   */
  readonly vpcSubnets?: SubnetSelection;
  /** `false` is `--no-atomic-commits`, which saves the table's cost. @default true */
  readonly atomicCommits?: boolean;
  /** The table that the broker's other gateways use for atomic commits. @default - a new table */
  readonly transactionTable?: AuditTable | undefined;
  /** As `--defer-deletes`. @default false */
  readonly deferDeletes?: boolean;
  /** As `--fifo`: a matching name stands for `NAME.fifo`, which is granted too. @default none */
  readonly fifo?: readonly string[];
  /** As `--topic`: topics to receive from the start, which are granted too. @default none */
  readonly topics?: readonly string[];
  /**
   * As `--failover`. Set it only if clients list another broker's gateway.
   * @default - false, with a warning if the broker has or is a standby
   */
  readonly failover?: boolean;
  /** As `--limit`. The limits apply to each task. @default - the command's defaults */
  readonly limits?: Partial<GatewayLimits>;
  /** As `--drain-timeout`, up to 100 seconds. @default 20 seconds */
  readonly drainTimeout?: Duration;
  /** The fixed number of tasks. @default 2 */
  readonly desiredCount?: number;
  /** Each task's CPU units. The gateway uses one core, which is 1024. @default 512 */
  readonly cpu?: number;
  /** Each task's memory. Allow over six times `limits.maxBufferedBytes`. @default 2048 */
  readonly memoryLimitMiB?: number;
  /** An ECS cluster in `vpc`. @default - a new cluster */
  readonly cluster?: ICluster;
  /**
   * The image that runs the gateway. It needs Node.js 26 for x86-64.
   * @default - `node:26-slim` from ECR Public
   */
  readonly nodeImage?: ContainerImage;
  /**
   * The image that downloads the gateway. It needs `sh` and `aws`, and must run as root.
   * @default - the AWS CLI's image from ECR Public
   */
  readonly awsCliImage?: ContainerImage;
}
