import type { ITopic } from "aws-cdk-lib/aws-sns";
import type { IQueue } from "aws-cdk-lib/aws-sqs";
import { isFifoName } from "../../core/destination/fifo.ts";
import { getBridgeRoleName } from "../../core/destination/physical-name.ts";
import { getSendPermission, resolveBridgeTarget } from "../bridge/broker-bridge.ts";
import type { Topology } from "../config/topology.ts";
import { allowRoles } from "../iam/policies.ts";
import { toUserIdPattern } from "../iam/sessions.ts";

interface BridgeTargets {
  readonly ingress: IQueue;
  getFifoIngress(): IQueue;
  getTopic(name: string): ITopic;
}

/**
 * Adds resource policies that let JMS bridges in other accounts send to this broker. Within one
 * account, the policy of the bridge's role is enough.
 */
export function allowCrossAccountBridges(targets: BridgeTargets, topology: Topology): void {
  const { config, local, getAddresses } = topology;
  // A bridge's `owner` is the broker whose stack runs it.
  const crossAccountBridges = (config.jmsBridges ?? []).filter(
    ({ owner, target }) =>
      target.broker === config.broker &&
      getAddresses(owner).location.account !== local.location.account,
  );
  const bridgesByTargetArn = Map.groupBy(
    crossAccountBridges,
    (bridge) => resolveBridgeTarget(topology, bridge).arn,
  );
  for (const [arn, bridges] of bridgesByTargetArn) {
    if (arn === undefined) continue;
    const roleArns = bridges.map(({ owner, name }) =>
      getAddresses(owner).roleArn(getBridgeRoleName(config.network, owner, name)),
    );
    const { destination } = bridges[0]?.target ?? {};
    const ingress = isFifoName(arn) ? targets.getFifoIngress() : targets.ingress;
    const target =
      destination && arn.includes(":sns:") ? targets.getTopic(destination.name) : ingress;
    // Dispatch recognises these senders by their session names, and passes on no receipts for them.
    const sessions = [...new Set(bridges.map(({ owner }) => owner))].map((owner) =>
      toUserIdPattern(getBridgeRoleName(config.network, owner, "*")),
    );
    const conditions = { StringLike: { "aws:userid": sessions } };
    target.addToResourcePolicy(
      allowRoles({
        actions: getSendPermission(arn).actions,
        resource: arn,
        roleArns,
        ...(target === ingress && { conditions }),
      }),
    );
  }
}
