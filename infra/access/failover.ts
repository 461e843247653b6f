import { keyActions } from "../../core/config/existing-access.ts";
import { listTopicStandbys } from "../../core/config/journals.ts";
import { listExisting } from "../../core/destination/existing.ts";
import type { LocalAddresses, Topology } from "../config/topology.ts";
import { getMovePermission, listMovableQueues } from "./homes.ts";
import {
  getMappingTagsPermission,
  getMappingUpdatePermissions,
  getMoveRecordPermission,
  getStateReadPermission,
} from "./operators.ts";
import {
  getAllQueuesArnPattern,
  getClientQueueArnPattern,
  getDestinationQueueArnPattern,
  getObjectsArn,
  restrictToPartitions,
} from "./scopes.ts";
import type { Permission } from "./statements.ts";

/** Allows a forced promotion and the end of any promotion. It allows no access to a queue's messages. */
export function getFailoverPermissions(
  primary: Topology,
  standby: Topology,
  thirds: readonly Topology[],
): Permission[] {
  const [from, to] = [primary.local, standby.local];
  return [
    ...[from, to].flatMap(getBrokerPermissions),
    allowWrites(to, "failover#*", "job#*"),
    allowSends(to.queueArn(to.standbyTasksQueue), to.queueArn(to.controlQueue)),
    // This action does not support resource-level permissions.
    { actions: ["lambda:ListEventSourceMappings"], resources: ["*"] },
    ...thirds.flatMap(({ local }) => getReadPermissions(local)),
    ...(protectsTopics(primary, standby)
      ? [...getMergePermissions(from, to), ...getMergePermissions(to, from)]
      : []),
  ];
}

/** Whether an end can have durable subscriptions to merge. */
export function protectsTopics({ config: one }: Topology, { config: other }: Topology): boolean {
  return (
    listTopicStandbys(one).includes(other.broker) || listTopicStandbys(other).includes(one.broker)
  );
}

function getReadPermissions(
  broker: LocalAddresses,
  existing: readonly string[] = [],
): Permission[] {
  return [
    { ...getStateReadPermission(broker), actions: ["dynamodb:GetItem", "dynamodb:Query"] },
    {
      actions: ["sqs:GetQueueAttributes"],
      resources: [getAllQueuesArnPattern(broker), ...existing],
    },
    { actions: keyActions, resources: broker.keyArns ?? [] },
  ];
}

/** An end counts the backlogs, and disables the functions of a FIFO backlog while that moves. */
function getBrokerPermissions(broker: LocalAddresses): Permission[] {
  const existing = listExisting(broker.location, "queue").map(({ arn }) => arn);
  return [
    ...getReadPermissions(broker, existing),
    allowWrites(broker, "approval#*", "broker#pause"),
    ...getMappingUpdatePermissions(broker),
    ...(listMovableQueues(broker).length > 0 ? getCarryPermissions(broker, existing) : []),
  ];
}

/** An end moves one side of each recovered durable subscription to the other, with copies. */
function getMergePermissions(from: LocalAddresses, to: LocalAddresses): Permission[] {
  const journals = to.protection?.journals ?? [];
  const listBodies = ({ hasLargeMessages, bodyBucket }: LocalAddresses): string[] =>
    hasLargeMessages ? [getObjectsArn(bodyBucket)] : [];
  return [
    {
      actions: ["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:ChangeMessageVisibility"],
      resources: [getClientQueueArnPattern(from)],
    },
    allowSends(getClientQueueArnPattern(to), from.queueArn(from.controlQueue)),
    allowSends(...journals.map(({ queueArn }) => queueArn), to.queueArn(to.pendingCopiesQueue)),
    { actions: keyActions, resources: journals.flatMap(({ keyArns }) => keyArns) },
    { actions: ["dynamodb:GetItem"], resources: [to.tableArn(to.auditTable)] },
    getMoveRecordPermission(to),
    { actions: ["s3:GetObject"], resources: [from, to].flatMap(listBodies) },
    { actions: ["s3:PutObject"], resources: [from, to].flatMap(listBodies) },
  ];
}

/** An end reveals the FIFO messages that wait for a retry, which gives no access to their content. */
function getCarryPermissions(broker: LocalAddresses, existing: readonly string[]): Permission[] {
  const queues = [getDestinationQueueArnPattern(broker), ...existing];
  return [
    getMovePermission(broker),
    getMappingTagsPermission(broker),
    { actions: ["sqs:ChangeMessageVisibility"], resources: queues },
  ];
}

function allowWrites(broker: LocalAddresses, ...partitions: readonly string[]): Permission {
  return {
    actions: ["dynamodb:PutItem"],
    resources: [broker.tableArn(broker.stateTable)],
    conditions: restrictToPartitions(...partitions),
  };
}

function allowSends(...resources: readonly string[]): Permission {
  return { actions: ["sqs:SendMessage"], resources };
}
