import { toDestination, toDestinationKey } from "../destination/destination.ts";
import type { ExistingResource } from "../destination/existing.ts";
import { buildArn } from "../destination/location.ts";
import { getBridgeRoleName, resourcePrefix } from "../destination/physical-name.ts";
import { readsTopic } from "./jms-bridge.ts";
import type { BrokerDefinition, Network } from "./network.ts";

const sendAndReceiveActions = [
  "sqs:SendMessage",
  "sqs:ReceiveMessage",
  "sqs:DeleteMessage",
  "sqs:ChangeMessageVisibility",
  "sqs:GetQueueAttributes",
];

/** The actions that check whether a bridge's source topic still has its subscription. */
const watchActions = ["sns:ListSubscriptionsByTopic"];

/** What each of a broker's functions does with an existing queue or topic. */
export const existingResourceActions = {
  dispatch: { queue: sendAndReceiveActions, topic: ["sns:Publish"] },
  control: {
    queue: ["sqs:GetQueueAttributes"],
    topic: ["sns:Subscribe", "sns:ListSubscriptionsByTopic"],
  },
  deployment: { queue: [], topic: ["sns:ListSubscriptionsByTopic"] },
} as const;

/** What a sender or receiver needs on the KMS key of an encrypted queue or topic. */
export const keyActions = ["kms:Decrypt", "kms:GenerateDataKey"] as const;

/** A statement for the policy of a queue, topic or key that SpanMQ does not own. */
export interface OwnerStatement {
  readonly broker: string;
  /** The ARN of the resource whose policy needs the statement. */
  readonly resource: string;
  readonly statement: Readonly<Record<string, unknown>>;
}

interface RoleAccess {
  readonly roleArn: string;
  readonly actions: readonly string[];
}

type ResourceAccess = [resource: string, access: RoleAccess[]];

type StackLocation = Pick<BrokerDefinition, "account" | "region">;

/**
 * Lists the statements that the owners of existing resources must add. Within one account the
 * roles' own policies are enough, so those roles are included only with `includeSameAccount`.
 */
export function listOwnerStatements(
  network: Network,
  { includeSameAccount = false } = {},
): OwnerStatement[] {
  return network.brokers.flatMap((broker) => {
    const accessByResource = [
      ...(broker.existing ?? []).flatMap((each) => listAccessByResource(network, broker, each)),
      ...listSubscriberAccess(network, broker),
    ];
    return accessByResource.flatMap(([resource, access]) => {
      const needed = access.filter(
        ({ roleArn }) => includeSameAccount || isCrossAccount(roleArn, resource),
      );
      if (needed.length === 0) return [];
      return [{ broker: broker.id, resource, statement: buildStatement(resource, needed) }];
    });
  });
}

/** Lists the statements that a `JmsBridge` construct needs on a source topic in another account. */
export function listSourceTopicStatements(
  stack: StackLocation,
  topicArn: string,
): OwnerStatement["statement"][] {
  const subscriber = getSubscriberAccess(stack);
  if (!isCrossAccount(subscriber.roleArn, topicArn)) return [];
  // CloudFormation has yet to choose the name of the bridge's role.
  const watcher = { roleArn: buildArn("iam", stack, "role/*"), actions: watchActions };
  return [
    buildStatement(topicArn, [subscriber]),
    { ...buildStatement(topicArn, [watcher]), Sid: `AllowListing${stack.account}` },
  ];
}

export function describeOwnerStatement({ broker, resource, statement }: OwnerStatement): string {
  return `For broker ${broker}, add this statement to the policy of ${resource}:\n${JSON.stringify(statement, undefined, 2)}`;
}

function listAccessByResource(
  network: Network,
  broker: BrokerDefinition,
  existing: ExistingResource,
): ResourceAccess[] {
  const kind = toDestination(existing.destination).kind === "topic" ? "topic" : "queue";
  const rolePrefix = buildArn("iam", broker, `role/${resourcePrefix(network.network, broker.id)}`);
  const functions = Object.entries(existingResourceActions)
    .map(([role, actions]) => ({ roleArn: rolePrefix + role, actions: actions[kind] }))
    .filter(({ actions }) => actions.length > 0);
  const bridges = listBridgeAccess(network, broker, existing);
  const access = [...functions, ...bridges];
  if (!existing.encryptionKey) return [[existing.arn, access]];
  const keyUsers = [`${rolePrefix}dispatch`, ...bridges.map(({ roleArn }) => roleArn)];
  return [
    [existing.arn, access],
    [existing.encryptionKey, keyUsers.map((roleArn) => ({ roleArn, actions: keyActions }))],
  ];
}

/** Every existing topic counts, because CDK code can add a Lambda consumer to it. */
function listSubscriberAccess(
  { network, jmsBridges }: Network,
  broker: BrokerDefinition,
): ResourceAccess[] {
  const existing = (broker.existing ?? [])
    .filter(({ destination }) => toDestination(destination).kind === "topic")
    .map(({ arn }) => arn);
  const sources = jmsBridges
    .filter((bridge) => bridge.owner === broker.id && readsTopic(bridge) && !bridge.removed)
    .flatMap(({ source }) => (source.arn === undefined || source.roleArn ? [] : source.arn));
  const subscriber = getSubscriberAccess(broker);
  const controlRole = `role/${resourcePrefix(network, broker.id)}control`;
  const watcher = { roleArn: buildArn("iam", broker, controlRole), actions: watchActions };
  // An existing topic's other statement already lets control list it.
  return [...new Set([...existing, ...sources])].map((topic) => [
    topic,
    existing.includes(topic) ? [subscriber] : [subscriber, watcher],
  ]);
}

/** CloudFormation creates a stack's subscriptions as the role that `cdk bootstrap` gives it. */
function getSubscriberAccess(stack: StackLocation): RoleAccess {
  const role = `role/cdk-*-cfn-exec-role-${stack.account}-${stack.region}`;
  return { roleArn: buildArn("iam", stack, role), actions: ["sns:Subscribe"] };
}

/** A bridge's role publishes to a target topic and polls a source queue. */
function listBridgeAccess(
  { network, brokers, jmsBridges }: Network,
  broker: BrokerDefinition,
  { destination }: ExistingResource,
): RoleAccess[] {
  const isTopic = toDestination(destination).kind === "topic";
  return jmsBridges.flatMap(({ name, owner, source, target }) => {
    const end = isTopic ? target : source;
    if (end.broker !== broker.id || toDestinationKey(end.destination) !== destination) return [];
    const location = brokers.find(({ id }) => id === owner) ?? broker;
    return {
      roleArn: buildArn("iam", location, `role/${getBridgeRoleName(network, owner, name)}`),
      actions: isTopic ? ["sns:Publish", "sns:GetTopicAttributes"] : sendAndReceiveActions,
    };
  });
}

/** Matches the roles by condition, so that the owner can add the statement before they exist. */
function buildStatement(
  resource: string,
  access: readonly RoleAccess[],
): OwnerStatement["statement"] {
  const roleArns = access.map(({ roleArn }) => roleArn);
  return {
    // SNS requires a unique id on each statement of a policy.
    Sid: `Allow${roleArns[0]
      ?.split("/")
      .at(-1)
      ?.replace(/[^A-Za-z0-9]/g, "")}`,
    Effect: "Allow",
    Principal: { AWS: [...new Set(roleArns.map((arn) => arn.replace(/role\/.*/, "root")))] },
    Action: [...new Set(access.flatMap(({ actions }) => actions))],
    // In a key policy, "*" means the key itself.
    Resource: resource.split(":")[2] === "kms" ? "*" : resource,
    Condition: { ArnLike: { "aws:PrincipalArn": roleArns } },
  };
}

/** An account that is unknown until deployment is assumed to be the same one. */
function isCrossAccount(...arns: readonly string[]): boolean {
  const accounts = arns.map((arn) => arn.split(":")[4] ?? "");
  return new Set(accounts.filter((account) => /^\d{12}$/.test(account))).size > 1;
}
