import { toBatches } from "../../core/batches.ts";
import { getAlarmTopicArn } from "../../core/config/deployment/alarm-topic.ts";
import { keyActions } from "../../core/config/existing-access.ts";
import { type JmsBridgeConfig, readsTopic } from "../../core/config/jms-bridge.ts";
import { listPrimariesOf } from "../../core/config/standby.ts";
import type { Addresses } from "../../core/destination/addresses.ts";
import {
  canTagMappings,
  listConsumerQueueArns,
  queueTag,
} from "../../core/destination/consumer-queues.ts";
import { listExisting } from "../../core/destination/existing.ts";
import { buildArn } from "../../core/destination/location.ts";
import { getBridgeRoleName } from "../../core/destination/physical-name.ts";
import type { Topology } from "../config/topology.ts";
import { getCancelPermissions, getMarkerReadPermission } from "./cancellations.ts";
import { getMovePermission } from "./homes.ts";
import {
  consumeActions,
  getAllQueuesArnPattern,
  getObjectsArn,
  getTopicArnPattern,
  restrictToPartitions,
  rowReadActions,
} from "./scopes.ts";
import { listNamesakeArns } from "./sqs-endpoint.ts";
import { maxArnsPerStatement, type Permission } from "./statements.ts";

/** Allows the admin API's status and listings. It allows no access to messages, and no change. */
export function getReadOnlyPermissions(topology: Topology): Permission[] {
  const { local } = topology;
  const { alarmTopic } = topology.config.deployment ?? {};
  return [
    getStateReadPermission(local),
    {
      actions: ["dynamodb:GetItem"],
      resources: [local.tableArn(local.auditTable)],
      conditions: restrictToPartitions("bridge|*", "deliveries|last|*"),
    },
    getMarkerReadPermission(local),
    {
      actions: ["sqs:GetQueueAttributes", "sqs:ListQueueTags"],
      // `doctor` looks for an old queue that has the name of one with `sqsEndpoint`.
      resources: [...listQueueArns(topology), ...listNamesakeArns(local, local.endpointQueues)],
    },
    {
      actions: [
        "sns:GetTopicAttributes",
        "sns:ListSubscriptionsByTopic",
        "sns:ListTagsForResource",
      ],
      resources: listTopicArns(topology),
    },
    // `doctor` checks that the alarm topic has a confirmed subscription, and admits CloudWatch.
    {
      actions: ["sns:GetTopicAttributes", "sns:ListSubscriptionsByTopic"],
      resources: alarmTopic ? [getAlarmTopicArn(local, alarmTopic)] : [],
    },
    // `doctor` checks that consumers' mappings have their tag.
    getMappingTagsPermission(local),
    // These actions do not support resource-level permissions.
    {
      actions: [
        "cloudwatch:GetMetricData",
        "lambda:GetAccountSettings",
        "lambda:ListEventSourceMappings",
      ],
      resources: ["*"],
    },
    // DynamoDB decrypts a table with its caller's permissions.
    { actions: ["kms:Decrypt"], resources: local.keyArns ?? [] },
  ];
}

/** Lets a move record the events that it has sent to a durable subscription. */
export function getMoveRecordPermission({ tableArn, auditTable }: Topology["local"]): Permission {
  return {
    actions: ["dynamodb:BatchWriteItem"],
    resources: [tableArn(auditTable)],
    conditions: restrictToPartitions("recovered|*"),
  };
}

/** Allows the whole admin API, and the client calls of the CLI. */
export function getOperatorPermissions(topology: Topology): Permission[] {
  const { local, config } = topology;
  const external = [...(local.location.existing ?? []), ...listBridgeSources(topology)];
  const journals = local.protection?.journals ?? [];
  // `promote` records its request, and `promote --end` cancels it.
  const jobPartitions = listPrimariesOf(config, config.broker).length > 0 ? ["job#*"] : [];
  const functionArn = buildArn(
    "lambda",
    local.location,
    `function:${getBridgeRoleName(config.network, config.broker, "*")}`,
  );
  return [
    ...getReadOnlyPermissions(topology),
    {
      actions: ["dynamodb:PutItem", "dynamodb:DeleteItem"],
      resources: [local.tableArn(local.stateTable)],
      conditions: restrictToPartitions("broker#pause"),
    },
    ...getMappingUpdatePermissions(local),
    getMovePermission(local),
    {
      actions: [...consumeActions, ...moveTaskActions, "sqs:SendMessage", "sqs:PurgeQueue"],
      resources: listQueueArns(topology),
    },
    { actions: ["sqs:SendMessage"], resources: journals.map(({ queueArn }) => queueArn) },
    ...(local.hasLargeMessages
      ? [
          { actions: ["s3:GetObject"], resources: [getObjectsArn(local.bodyBucket)] },
          {
            actions: ["s3:PutObject"],
            resources: [local, ...journals].map(({ bodyBucket }) => getObjectsArn(bodyBucket)),
          },
        ]
      : []),
    { actions: ["sns:Publish"], resources: listTopicArns(topology) },
    // `why --id` reads claims. A long key is stored as a hash, so no prefix covers them.
    { actions: ["dynamodb:GetItem"], resources: [local.tableArn(local.auditTable)] },
    {
      actions: ["dynamodb:UpdateItem"],
      resources: [local.tableArn(local.auditTable)],
      conditions: restrictToPartitions("deliveries|*"),
    },
    getMoveRecordPermission(local),
    {
      actions: ["dynamodb:PutItem"],
      resources: [local.tableArn(local.stateTable)],
      conditions: restrictToPartitions("scheduled#*", "approval#*", ...jobPartitions),
    },
    {
      actions: ["dynamodb:Query"],
      resources: [local.tableArn(local.stateTable)],
      conditions: restrictToPartitions("scheduled-part#*"),
    },
    ...getCancelPermissions(local),
    { actions: ["lambda:InvokeFunction"], resources: [functionArn] },
    {
      actions: keyActions,
      resources: [
        ...(local.keyArns ?? []),
        ...journals.flatMap(({ keyArns }) => keyArns),
        ...external.flatMap((each) => each.encryptionKey ?? []),
      ],
    },
  ];
}

export function getStateReadPermission(local: Addresses): Permission {
  return {
    actions: rowReadActions,
    resources: [local.tableArn(local.stateTable)],
    // These rows hold the content of scheduled messages.
    conditions: {
      "ForAllValues:StringNotLike": { "dynamodb:LeadingKeys": ["scheduled-part#*"] },
    },
  };
}

/**
 * Allows switching the mappings whose tag names one of the broker's queues. Where mappings have no
 * tags, it covers all of the region's, except those of brokers and their bridges.
 */
export function getMappingUpdatePermissions(local: Addresses): Permission[] {
  const update = {
    actions: ["lambda:UpdateEventSourceMapping"],
    resources: [getMappingArnPattern(local)],
  };
  if (canTagMappings(local.location.region))
    return toBatches(listConsumerQueueArns(local), { maxItems: maxArnsPerStatement }).map(
      (arns) => ({
        ...update,
        conditions: { StringLike: { [`aws:ResourceTag/${queueTag}`]: arns } },
      }),
    );
  const ownFunctions = ["dispatch", "control", "standby", "bridge-*"].map((name) =>
    buildArn("lambda", local.location, `function:spanmq-*-${name}`),
  );
  return [{ ...update, conditions: { ArnNotLike: { "lambda:FunctionArn": ownFunctions } } }];
}

export function getMappingTagsPermission(local: Addresses): Permission {
  const resources = canTagMappings(local.location.region) ? [getMappingArnPattern(local)] : [];
  return { actions: ["lambda:ListTags"], resources };
}

function getMappingArnPattern({ location }: Addresses): string {
  return buildArn("lambda", location, "event-source-mapping:*");
}

/** SQS's own redrive. */
const moveTaskActions = [
  "sqs:StartMessageMoveTask",
  "sqs:CancelMessageMoveTask",
  "sqs:ListMessageMoveTasks",
];

function listQueueArns(topology: Topology): string[] {
  const { local } = topology;
  const external = [...listExisting(local.location, "queue"), ...listBridgeSources(topology)];
  const { operatorQueues = [] } = topology.config.deployment ?? {};
  return [getAllQueuesArnPattern(local), ...external.map(({ arn }) => arn), ...operatorQueues];
}

function listTopicArns({ local }: Topology): string[] {
  return [
    getTopicArnPattern(local),
    ...listExisting(local.location, "topic").map(({ arn }) => arn),
  ];
}

/** Lists the queues that the broker's bridges name by ARN and read. A redrive sends to them. */
function listBridgeSources({
  config,
}: Topology): Extract<JmsBridgeConfig["source"], { arn: string }>[] {
  return (config.jmsBridges ?? [])
    .filter((bridge) => bridge.owner === config.broker && !readsTopic(bridge))
    .flatMap(({ source }) => (source.arn === undefined || source.roleArn ? [] : [source]));
}
