import { AccountPrincipal, PolicyDocument, PolicyStatement } from "aws-cdk-lib/aws-iam";
import type { JmsBridgeConfig } from "../../core/config/jms-bridge.ts";
import { listPrimariesOf } from "../../core/config/standby.ts";
import { getBridgeRoleName } from "../../core/destination/physical-name.ts";
import { allMarkersCondition, getMarkerReadPermission } from "../access/cancellations.ts";
import { restrictToPartitions } from "../access/scopes.ts";
import type { Topology } from "../config/topology.ts";
import { auditActions } from "../constructs/audit-table.ts";
import { allowRoles } from "./policies.ts";

export const routeClaimsCondition = restrictToPartitions("route|*");

/**
 * Admits the bridges in other accounts that keep their claims in this broker's table.
 *
 * @param bridges All bridges of the network. The broker's configuration can lack some that claim.
 */
export function createRouteTablePolicy(
  { config, local, getAddresses }: Topology,
  bridges: readonly JmsBridgeConfig[],
): PolicyDocument | undefined {
  const roleArns = bridges
    .filter(({ sharedTarget }) => sharedTarget?.broker === config.broker)
    .filter(({ owner }) => getAddresses(owner).location.account !== local.location.account)
    .map(({ owner, name }) =>
      getAddresses(owner).roleArn(getBridgeRoleName(config.network, owner, name)),
    )
    .sort();
  if (roleArns.length === 0) return undefined;
  const resource = local.tableArn(local.auditTable);
  return new PolicyDocument({
    statements: [
      allowRoles({ actions: auditActions, resource, roleArns, conditions: routeClaimsCondition }),
    ],
  });
}

/** Extends the audit table's policy, so that a partner's dispatch and clients can write markers. */
export function admitPartners(
  { local }: Topology,
  policy: PolicyDocument | undefined,
): PolicyDocument | undefined {
  const partners = local.partners?.brokers ?? [];
  if (partners.length === 0) return policy;
  const document = policy ?? new PolicyDocument();
  const retries = allowRoles({
    actions: ["dynamodb:UpdateItem"],
    resource: local.tableArn(local.auditTable),
    roleArns: partners.map((partner) => partner.roleArn(partner.dispatchRole)),
    conditions: allMarkersCondition,
  });
  document.addStatements(retries.copy({ sid: "AdmitRetries" }));
  const accounts = new Set(partners.map(({ location }) => location.account));
  accounts.delete(local.location.account);
  if (accounts.size === 0) return document;
  document.addStatements(
    new PolicyStatement({
      sid: "AdmitCancellations",
      principals: [...accounts].map((account) => new AccountPrincipal(account)),
      actions: ["dynamodb:UpdateItem"],
      resources: [local.tableArn(local.auditTable)],
      conditions: allMarkersCondition,
    }),
  );
  return document;
}

/** Extends a standby's audit table policy, so that its primaries' dispatch can read the markers. */
export function admitPrimaries(
  { config, local, getAddresses }: Topology,
  policy: PolicyDocument | undefined,
): PolicyDocument | undefined {
  const primaries = listPrimariesOf(config, config.broker).map(getAddresses);
  if (primaries.length === 0) return policy;
  const statement = allowRoles({
    actions: getMarkerReadPermission(local).actions,
    resource: local.tableArn(local.auditTable),
    roleArns: primaries.map((primary) => primary.roleArn(primary.dispatchRole)),
    conditions: allMarkersCondition,
  });
  const document = policy ?? new PolicyDocument();
  document.addStatements(statement.copy({ sid: "AdmitPrimaries" }));
  return document;
}
