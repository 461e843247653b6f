import { AccountPrincipal, PolicyDocument, PolicyStatement } from "aws-cdk-lib/aws-iam";
import { allMarkersCondition } from "../access/cancellations.ts";
import type { Topology } from "../config/topology.ts";

/** Extends the audit table's policy, so that a partner in another account can use its markers. */
export function admitPartners(
  { local }: Topology,
  policy: PolicyDocument | undefined,
): PolicyDocument | undefined {
  const accounts = new Set(local.partners?.brokers.map(({ location }) => location.account));
  accounts.delete(local.location.account);
  if (accounts.size === 0) return policy;
  const document = policy ?? new PolicyDocument();
  document.addStatements(
    new PolicyStatement({
      sid: "AdmitCancellations",
      principals: [...accounts].map((account) => new AccountPrincipal(account)),
      actions: ["dynamodb:UpdateItem", "dynamodb:GetItem", "dynamodb:BatchGetItem"],
      resources: [local.tableArn(local.auditTable)],
      conditions: allMarkersCondition,
    }),
  );
  return document;
}
