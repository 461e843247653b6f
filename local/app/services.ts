// Creates an app's tables, queues and triggers. They can have settings that no broker's stack has.

import {
  CreateTableCommand,
  type CreateTableInput,
  type GlobalSecondaryIndex,
} from "@aws-sdk/client-dynamodb";
import { GetTopicAttributesCommand } from "@aws-sdk/client-sns";
import { GetQueueUrlCommand } from "@aws-sdk/client-sqs";
import { PutParameterCommand, type PutParameterRequest } from "@aws-sdk/client-ssm";
import * as z from "zod";
import { relayNameSuffix } from "../../core/config/relay.ts";
import { findResourceType } from "../resources/families.ts";
import { getDefaultConcurrency, toFunctionArn } from "../resources/lambda.ts";
import {
  buildArn,
  type CreatedResource,
  generateName,
  type StackContext,
} from "../resources/resource-type.ts";
import type { Creators, ResolvedResource } from "./app-resource.ts";
import { type AppFunctions, maxInstances } from "./functions.ts";
import { hasPlaceholder, Unsupported } from "./omissions.ts";
import type { SharedValues } from "./references.ts";

interface Container {
  readonly Name: string;
  readonly Environment?: readonly { readonly Name: string; readonly Value: string }[];
}

export function getServiceCreators(
  functions: AppFunctions,
  globalTables: Set<string>,
  sharedValues: SharedValues,
): Creators {
  return {
    "AWS::DynamoDB::Table": (table, context) => createTable(table, context, globalTables),
    "AWS::DynamoDB::GlobalTable": (table, context) => createTable(table, context, globalTables),
    "AWS::SSM::Parameter": (resource, context) => createParameter(resource, context, sharedValues),
    "AWS::Lambda::EventSourceMapping": (source, context) => addMapping(source, context, functions),
    "AWS::SNS::Subscription": (source, context) => addSubscription(source, context, functions),
    "AWS::Scheduler::Schedule": addSchedule,
    "AWS::Lambda::EventInvokeConfig": createIfSupported,
    "AWS::ECS::TaskDefinition": describeContainers,
  };
}

/** Creates a resource as in a broker's stack, but without the properties that are unknown there. */
export function createStandard(
  resource: ResolvedResource,
  context: StackContext,
): Promise<CreatedResource> {
  const type = findResourceType(resource.type);
  if (!type) throw new Unsupported(resource.type);
  const properties: Record<string, unknown> = {};
  for (const [name, value] of Object.entries(resource.properties)) {
    // CloudFormation treats `fifo: false` like the default.
    if (name.startsWith("Fifo") && value === false) continue;
    if (!type.applied || type.applied.includes(name)) properties[name] = value;
    else if (!type.ignored.includes(name)) resource.omit(name);
  }
  return type.create({ ...resource, properties }, context);
}

function createIfSupported(
  resource: ResolvedResource,
  context: StackContext,
): Promise<CreatedResource> {
  return createStandard(resource, context).catch((error: unknown) => {
    if (!(error instanceof z.ZodError)) throw error;
    throw new Unsupported(`${resource.type}, because of its ${error.issues[0]?.path.join(".")}`);
  });
}

async function createTable(
  table: ResolvedResource<CreateTableInput & { readonly Replicas?: readonly object[] }>,
  context: StackContext,
  globalTables: Set<string>,
): Promise<CreatedResource> {
  const { properties } = table;
  const { TableName = generateName(context, table, 255), Replicas = [] } = properties;
  if (Replicas.length > 1) globalTables.add(TableName);
  const globalIndexes = properties.GlobalSecondaryIndexes?.filter(
    ({ IndexName, KeySchema = [] }) => {
      const isSupported =
        new Set(KeySchema.map(({ KeyType }) => KeyType)).size === KeySchema.length;
      if (!isSupported) table.omit(`the index ${IndexName}, whose key has several attributes`);
      return isSupported;
    },
  );
  const keys = [
    properties,
    ...(globalIndexes ?? []),
    ...(properties.LocalSecondaryIndexes ?? []),
  ].flatMap(({ KeySchema = [] }) => KeySchema.map(({ AttributeName }) => AttributeName));
  const withoutCapacity = ({ IndexName, KeySchema, Projection }: GlobalSecondaryIndex) => ({
    IndexName,
    KeySchema,
    Projection,
  });
  const { TableDescription } = await context.clients.dynamodb.send(
    new CreateTableCommand({
      TableName,
      KeySchema: properties.KeySchema,
      AttributeDefinitions: properties.AttributeDefinitions?.filter(({ AttributeName }) =>
        keys.includes(AttributeName),
      ),
      GlobalSecondaryIndexes: globalIndexes?.length
        ? globalIndexes.map(withoutCapacity)
        : undefined,
      LocalSecondaryIndexes: properties.LocalSecondaryIndexes,
      BillingMode: "PAY_PER_REQUEST",
    }),
  );
  const Arn = buildArn("dynamodb", context.region, `table/${TableName}`);
  return { ref: TableName, attributes: { Arn, TableId: TableDescription?.TableId ?? "" } };
}

async function createParameter(
  resource: ResolvedResource<PutParameterRequest>,
  context: StackContext,
  sharedValues: SharedValues,
): Promise<CreatedResource> {
  const { Name = generateName(context, resource, 255), Type, Value = "" } = resource.properties;
  await context.clients.ssm.send(new PutParameterCommand({ Name, Type, Value }));
  sharedValues.set(`${context.region} parameter ${Name}`, Value);
  return { ref: Name, attributes: { Value } };
}

async function addMapping(
  mapping: ResolvedResource,
  context: StackContext,
  functions: AppFunctions,
): Promise<CreatedResource> {
  const { EventSourceArn, FunctionName, FilterCriteria, FunctionResponseTypes, ScalingConfig } =
    mapping.properties;
  const [, , service, , , QueueName] = String(EventSourceArn).split(":");
  if (service !== "sqs") throw new Unsupported('an event source other than SQS (use "invoke")');
  const waiting = `so messages wait in ${QueueName}`;
  // Without its filter, the function would get messages that it never gets on AWS.
  if (FilterCriteria) throw new Unsupported(`an event source with FilterCriteria, ${waiting}`);
  if (!context.functions.has(toFunctionArn(String(FunctionName), context.region)))
    throw new Unsupported(`its event source, ${waiting}`);
  const fn = functions.find(String(FunctionName), context.region);
  const properties = { ...mapping.properties };
  const { MaximumConcurrency = getDefaultConcurrency(String(FunctionName)) } =
    Object(ScalingConfig);
  const isLimited = fn || String(FunctionName).endsWith(relayNameSuffix);
  if (isLimited && MaximumConcurrency > maxInstances)
    properties.ScalingConfig = { MaximumConcurrency: maxInstances };
  if (!fn) return createStandard({ ...mapping, properties }, context);
  await context.clients.sqs.send(new GetQueueUrlCommand({ QueueName })).catch(() => {
    throw new Unsupported(`the event source ${QueueName}, which the app does not create`);
  });
  const reportsFailures = String(FunctionResponseTypes).includes("ReportBatchItemFailures");
  fn.triggers.set(String(EventSourceArn), { reportsFailures });
  return createStandard({ ...mapping, properties }, context);
}

async function addSubscription(
  subscription: ResolvedResource<Readonly<Record<"TopicArn" | "Protocol" | "Endpoint", string>>>,
  context: StackContext,
  functions: AppFunctions,
): Promise<CreatedResource> {
  const { TopicArn, Protocol, Endpoint } = subscription.properties;
  const isLocal = Protocol === "sqs" ? !hasPlaceholder(Endpoint) : context.functions.has(Endpoint);
  if (!isLocal) throw new Unsupported(`an SNS subscription (${Protocol})`);
  await context.clients.sns.send(new GetTopicAttributesCommand({ TopicArn })).catch(() => {
    throw new Unsupported(`the subscription to ${TopicArn}, which the app does not create`);
  });
  functions.find(Endpoint, context.region)?.triggers.set(TopicArn, { reportsFailures: false });
  return createStandard(subscription, context);
}

function addSchedule(schedule: ResolvedResource, context: StackContext): Promise<CreatedResource> {
  const { ScheduleExpression, Target } = schedule.properties;
  const isLocal = context.functions.has(Object(Target).Arn);
  if (!String(ScheduleExpression).startsWith("rate(") || !isLocal)
    throw new Unsupported(`the schedule ${ScheduleExpression}${isLocal ? ' (use "invoke")' : ""}`);
  return createIfSupported(schedule, context);
}

function describeContainers({
  properties,
  omit,
}: ResolvedResource<{ readonly ContainerDefinitions?: readonly Container[] }>): undefined {
  for (const { Name, Environment = [] } of properties.ContainerDefinitions ?? []) {
    const variables = Environment.map(({ Name, Value }) => `${Name}=${Value}`);
    omit(`container ${Name} (${variables.join(" ") || "no variables"})`);
  }
}
