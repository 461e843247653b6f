import { listOwnBridges } from "../../core/config/watched-sources.ts";
import { listBridgeSubscriptions } from "../../core/config/watched-subscriptions.ts";
import type { Addresses } from "../../core/destination/addresses.ts";
import { faultNoteTag } from "../../core/destination/fault-note.ts";
import { getAllQueuesArnPattern, restrictToPartitions } from "../access/scopes.ts";
import type { Permission } from "../access/statements.ts";
import type { Topology } from "../config/topology.ts";

/** Lets a bridge record its faults in the broker's state table. */
export function getFaultPermissions(local: Addresses): Permission[] {
  return [
    {
      actions: ["dynamodb:PutItem"],
      resources: [local.tableArn(local.stateTable)],
      conditions: restrictToPartitions("fault#*"),
    },
    getFaultNotePermission(local),
  ];
}

/** Lets a function that cannot use the state table say so in one tag of the control queue. */
export function getFaultNotePermission(local: Addresses): Permission {
  return {
    actions: ["sqs:TagQueue", "sqs:UntagQueue"],
    resources: [local.queueArn(local.controlQueue)],
    conditions: { "ForAllValues:StringEquals": { "aws:TagKeys": [faultNoteTag] } },
  };
}

/** Lets the tick measure the queues that functions read, and check bridges' states and topics. */
export function getHealthCheckPermissions({ config, local }: Topology): Permission[] {
  const bridges = listOwnBridges(config);
  // Control can list the broker's own topics in any case.
  const sourceTopics = listBridgeSubscriptions(config, local)
    .map(({ topicArn }) => topicArn)
    .filter((arn) => bridges.some(({ source }) => source.arn === arn));
  return [
    getFaultNotePermission(local),
    {
      actions: ["sqs:GetQueueAttributes"],
      resources: [getAllQueuesArnPattern(local)],
    },
    { actions: ["sns:ListSubscriptionsByTopic"], resources: [...new Set(sourceTopics)] },
    {
      actions: ["dynamodb:GetItem"],
      resources: bridges.length > 0 ? [local.tableArn(local.auditTable)] : [],
      conditions: restrictToPartitions("bridge|*"),
    },
  ];
}
