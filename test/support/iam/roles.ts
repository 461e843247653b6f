import { Stack } from "aws-cdk-lib";
import { AccountRootPrincipal, type Policy, Role } from "aws-cdk-lib/aws-iam";
import type { NetworkInput } from "../../../core/config/define-network.ts";
import { getBrokerConfig } from "../../../core/config/network.ts";
import { brokerId } from "../../../core/ids.ts";
import { parseNetworkOrThrow } from "../../../infra/config/read-network.ts";
import { getTopology, type Topology } from "../../../infra/config/topology.ts";
import { useLocalAccount } from "../../../local/stand-ins.ts";
import { accountId } from "../../../local/template/resource-type.ts";
import { anApp } from "../template/networks.ts";
import type { Statement } from "../template/policy.ts";
import type { Principal } from "./resources.ts";

export const operatorsRoleArn = `arn:aws:iam::${accountId}:role/operators`;
export const readOnlyRoleArn = `arn:aws:iam::${accountId}:role/viewers`;

/** Returns a role that has what `grant` gives it on one broker of a local network. */
export function createApplicationRole(
  input: NetworkInput,
  broker: string,
  grant: (role: Role, topology: Topology) => void,
): Principal {
  const network = useLocalAccount(parseNetworkOrThrow(input, accountId));
  const topology = getTopology(getBrokerConfig(network, brokerId(broker)));
  return {
    caller: { role: `arn:aws:iam::${accountId}:role/application` },
    statements: capturePolicy((role) => grant(role, topology)),
  };
}

/** Returns the statements that `grant` adds to a new role. */
export function capturePolicy(grant: (role: Role) => void): Statement[] {
  const stack = new Stack(anApp(), "Application");
  const role = new Role(stack, "Role", { assumedBy: new AccountRootPrincipal() });
  grant(role);
  return stack.resolve((role.node.findChild("DefaultPolicy") as Policy).document).Statement;
}
