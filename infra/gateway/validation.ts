import { Annotations, Stack, Token } from "aws-cdk-lib";
import type { Construct } from "constructs";
import { defaultLimits } from "../../gateway/limits.ts";
import { findTopology } from "../application/broker-topology.ts";
import { areKnownToDiffer } from "../checks/grantee.ts";
import type { Topology } from "../config/topology.ts";
import type { GatewayServiceProps } from "./props.ts";
import { defaultMemoryMiB } from "./task.ts";

/** `maxBufferedBytes` applies to each of this many kinds of buffer. */
const bufferKinds = 6;

/** Returns the broker's topology. Throws for props with which no task could serve clients. */
export function validateProps(scope: Construct, props: GatewayServiceProps): Topology {
  function refuse(problem: string): never {
    throw new Error(`${scope.node.path} ${problem}`);
  }

  const { destinations, desiredCount } = props;
  const topology =
    findTopology(props.broker) ??
    refuse("needs `broker`: a BrokerStack, or the result of Broker.fromNetwork");
  if (!props.vpc?.vpcId) refuse("needs `vpc`");
  if (!props.certificate?.certificateArn) refuse("needs `certificate`: an ACM certificate");
  if (!props.users?.secretArn) refuse("needs `users`: a Secrets Manager secret with the logins");
  if (!Array.isArray(destinations) || destinations.length === 0)
    refuse('needs its clients\' `destinations`, such as ["orders.>", "topic://prices.>"]');
  for (const key of ["fifo", "topics"] as const)
    if (!Array.isArray(props[key] ?? [])) refuse(`needs a list as \`${key}\``);
  if (props.hostedZone && props.domainName === undefined)
    refuse("needs `domainName`, to add a record to `hostedZone`");
  if (props.transactionTable && props.atomicCommits === false)
    refuse("has a `transactionTable`, so `atomicCommits` cannot be false");
  if (desiredCount !== undefined && !Token.isUnresolved(desiredCount) && !(desiredCount >= 1))
    refuse(`needs a \`desiredCount\` of at least 1, not ${desiredCount}`);
  const { region, account } = Stack.of(scope);
  const { location } = topology.local;
  if (areKnownToDiffer(region, location.region) || areKnownToDiffer(account, location.account))
    refuse(`must be in the account and region of broker ${location.id} (${location.region})`);
  return topology;
}

/** Warns of props that deploy, but are likely to fail the clients. */
export function reportDoubtfulProps(
  scope: Construct,
  props: GatewayServiceProps,
  { config }: Topology,
): void {
  const { vpc, vpcSubnets, limits, memoryLimitMiB = defaultMemoryMiB } = props;
  const warn = (id: string, text: string) =>
    Annotations.of(scope).addWarningV2(`spanmq:gateway-${id}`, `${scope.node.path} ${text}`);
  if (props.domainName === undefined)
    warn(
      "domain-name",
      "has no domainName, so its URLs name the load balancer. The certificate does not cover " +
        "that name, and clients will refuse it. Set domainName, and hostedZone for its record",
    );
  const { subnets } = vpc.selectSubnets(vpcSubnets);
  const isIsolated = subnets.some((subnet) => vpc.isolatedSubnets.includes(subnet));
  if (isIsolated && !(props.nodeImage && props.awsCliImage))
    warn(
      "isolated-subnets",
      "is in isolated subnets, where its tasks cannot pull from ECR Public. Use subnets with a " +
        "NAT gateway, or set nodeImage and awsCliImage and add VPC endpoints",
    );
  const unaudited = config.destinationPolicies?.find(({ enableAudit }) => enableAudit === false);
  if (unaudited && props.atomicCommits !== false)
    warn(
      "audit",
      `rolls back atomic commits that send to ${unaudited.destination}, because its policy has ` +
        '"enableAudit": false. Remove that key, or set atomicCommits to false',
    );
  const bufferedBytes = limits?.maxBufferedBytes ?? defaultLimits.maxBufferedBytes;
  const neededMiB = Math.ceil((bufferKinds * bufferedBytes) / 2 ** 20);
  if (!Token.isUnresolved(memoryLimitMiB) && neededMiB >= memoryLimitMiB)
    warn(
      "memory",
      `can buffer ${neededMiB} MiB, so ECS may kill a busy task. Raise memoryLimitMiB, or lower ` +
        "limits.maxBufferedBytes",
    );
}
