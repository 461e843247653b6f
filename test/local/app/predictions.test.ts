import { expect, test } from "vitest";
import { restrictToPartitions } from "../../../infra/access/scopes.ts";
import { Predictions } from "../../../local/app/predictions.ts";
import type { DeployedResource } from "../../../local/app/roles.ts";
import { Warnings } from "../../../local/output/warnings.ts";

const arn = (service: string, name: string, region = "us-east-1") =>
  `arn:aws:${service}:${region}:000000000000:${name}`;
const roleArn = arn("iam", "role/worker", "");
const queueArn = arn("sqs", "jobs");
const secretArn = arn("secretsmanager", "secret:key-AbCdEf");
const allow = { Effect: "Allow", Action: "sqs:SendMessage", Resource: queueArn };
const deny = { ...allow, Effect: "Deny" };
const awsPolicy = (name: string) => `arn:aws:iam::aws:policy/${name}`;
const toDocument = (...Statement: object[]) => ({ PolicyDocument: { Statement } });

function resource(type: string, properties: object, ref?: string, Arn = ref): DeployedResource {
  const common = { logicalId: "fn", path: "fn", metadata: {}, omit() {} };
  const created = ref && Arn && { created: { ref, attributes: { Arn } } };
  return { ...common, ...created, type: `AWS::${type}`, properties: { ...properties } };
}
const role = (properties = {}) => resource("IAM::Role", properties, "worker", roleArn);
const policy = (...statements: object[]) =>
  resource("IAM::Policy", { Roles: ["worker"], ...toDocument(...statements) });
const queuePolicy = (statement: object) =>
  resource("SQS::QueuePolicy", toDocument({ ...allow, ...statement }));

interface Call {
  readonly target?: string;
  readonly path?: string;
  readonly input?: object;
  readonly region?: string;
  readonly key?: string;
  readonly isOwn?: boolean;
}

function listWarnings(
  resources: DeployedResource[],
  service: string,
  call: Call,
  lines: string[] = [],
) {
  const { target, path = "/", input, region = "us-east-1", key = "function-in-us.fn" } = call;
  const warnings = new Warnings((line) => lines.push(line));
  const all = [
    resource("Lambda::Function", { Role: roleArn }, "fn", arn("lambda", "function:fn")),
    resource("SQS::Queue", {}, "url", queueArn),
    resource("DynamoDB::GlobalTable", {}, "items", arn("dynamodb", "table/items")),
    resource("SecretsManager::Secret", {}, secretArn),
    resource("Events::EventBus", {}, "shop", arn("events", "event-bus/shop")),
    resource("SSM::Parameter", {}, "colour"),
    resource("S3::Bucket", {}, "files", "arn:aws:s3:::files"),
    ...resources,
  ];
  const authorization = `Credential=${key}/20270101/${region}/${service}/aws4_request`;
  const headers = { authorization, "x-amz-target": target && `Service.${target}` };
  const request = {
    method: "POST",
    path,
    headers,
    body: JSON.stringify(input),
    isOwn: call.isOwn ?? false,
  };
  new Predictions(all, warnings).observe("fn", { request });
  return warnings.list;
}

const send = { target: "SendMessageBatch", input: { QueueUrl: "http://127.0.0.1/0/jobs" } };

test.each<[string, DeployedResource[]]>([
  ["no policy", [role()]],
  ...[
    "service-role/AWSLambdaBasicExecutionRole",
    "service-role/AWSLambdaVPCAccessExecutionRole",
    "service-role/AWSLambdaMSKExecutionRole",
    "service-role/AWSLambdaBasicDurableExecutionRolePolicy",
    "CloudWatchLambdaInsightsExecutionRolePolicy",
    "AWSXRayDaemonWriteAccess",
  ].map((name): [string, DeployedResource[]] => [
    name,
    [role({ ManagedPolicyArns: [awsPolicy(name)] })],
  ]),
  [
    "only the grants of the CDK's provider of table replicas",
    [
      role(),
      resource("IAM::ManagedPolicy", {
        Roles: ["not-local-awscdkawsdynamodbReplicaProviderNestedStack"],
        ...toDocument(allow),
      }),
    ],
  ],
  ["a grant for another queue", [role(), policy({ ...allow, Resource: arn("sqs", "other") })]],
  ["an explicit deny", [role(), policy(allow, deny)]],
  [
    "a condition that fails",
    [role(), policy({ ...allow, Condition: { Bool: { "aws:SecureTransport": false } } })],
  ],
  [
    "a queue policy for its account",
    [role(), queuePolicy({ Principal: { AWS: arn("iam", "root", "") } })],
  ],
  [
    "a queue policy for a topic",
    [
      role(),
      queuePolicy({
        Principal: "*",
        Condition: { ArnEquals: { "aws:SourceArn": arn("sns", "news") } },
      }),
    ],
  ],
])("warns of a send by a role with %s", (_, resources) => {
  expect(listWarnings(resources, "sqs", send)).toEqual([
    expect.stringContaining(`fn: its role does not allow sqs:SendMessage on ${queueArn}`),
  ]);
});

test("a resource's name adds no line to the warning", () => {
  const call = { target: "GetItem", input: { TableName: "items/a\nb" } };
  expect(listWarnings([role()], "dynamodb", call)).toEqual([expect.stringContaining("a\\u000ab")]);
});

const unknownKey = { StringEquals: { "aws:SourceVpc": "vpc-1" } };

test.each<[string, DeployedResource[]]>([
  ["is imported", []],
  [
    "has a policy from outside the app",
    [role({ ManagedPolicyArns: [awsPolicy("PowerUserAccess")] })],
  ],
  [
    "is passed to a nested stack",
    [role(), resource("CloudFormation::Stack", { Parameters: { Role: "worker" } })],
  ],
  ["has an inline policy", [role({ Policies: [toDocument(allow)] })]],
  [
    "has a RolePolicy",
    [role(), resource("IAM::RolePolicy", { RoleName: "worker", ...toDocument(allow) })],
  ],
  [
    "has a managed policy of the app",
    [
      role({ ManagedPolicyArns: ["own"] }),
      resource("IAM::ManagedPolicy", toDocument(allow), "own"),
    ],
  ],
  ["shares its name with another stack's role", [role(), role({ Policies: [toDocument(allow)] })]],
  ["has a grant in lower case", [role(), policy({ ...allow, Action: "sqs:send*" })]],
  [
    "has a grant with NotAction",
    [role(), policy({ Effect: "Allow", NotAction: "iam:*", Resource: "*" })],
  ],
  ["has a grant for a placeholder", [role(), policy({ ...allow, Resource: "not-local-Fn::Sub" })]],
  [
    "has a grant that names the real account",
    [role(), policy({ ...allow, Resource: "arn:aws:sqs:us-east-1:123456789012:jobs" })],
  ],
  [
    "may be the one that a policy's placeholder stands for",
    [role(), resource("IAM::Policy", { Roles: ["not-local-Name"], ...toDocument(allow) })],
  ],
  [
    "is allowed, beside a deny for a placeholder's role",
    [
      role(),
      policy(allow),
      resource("IAM::Policy", { Roles: ["not-local-Name"], ...toDocument(deny) }),
    ],
  ],
  ["has a grant with an unknown key", [role(), policy({ ...allow, Condition: unknownKey })]],
  [
    "has a grant with an unknown operator",
    [role(), policy({ ...allow, Condition: { BoolIfExists: { "aws:SecureTransport": true } } })],
  ],
  ["has a deny with an unknown key", [role(), policy(allow, { ...deny, Condition: unknownKey })]],
  ["the queue's policy names", [role(), queuePolicy({ Principal: { AWS: roleArn } })]],
  ["the queue's policy admits with everyone", [role(), queuePolicy({ Principal: { AWS: "*" } })]],
])("accepts a send by a role that %s", (_, resources) => {
  expect(listWarnings(resources, "sqs", send)).toEqual([]);
});

test.each<[string, string, Call]>([
  [
    "events:PutEvents",
    arn("events", "event-bus/default"),
    { target: "PutEvents", input: { Entries: [{}] } },
  ],
  [
    "events:PutEvents",
    arn("events", "event-bus/shop"),
    { target: "PutEvents", input: { Entries: [{ EventBusName: "shop" }] } },
  ],
  ...["key", secretArn, secretArn.slice(0, -7)].map((SecretId): [string, string, Call] => [
    "secretsmanager:GetSecretValue",
    secretArn,
    { target: "GetSecretValue", input: { SecretId } },
  ]),
  [
    "ssm:GetParameter",
    arn("ssm", "parameter/colour"),
    { target: "GetParameter", input: { Name: "colour" } },
  ],
  [
    "ssm:GetParameters",
    arn("ssm", "parameter/colour"),
    { target: "GetParameters", input: { Names: ["outside", "colour"] } },
  ],
  [
    "dynamodb:Query",
    arn("dynamodb", "table/items/index/a", "eu-west-1"),
    { target: "Query", region: "eu-west-1", input: { TableName: "items", IndexName: "a" } },
  ],
  [
    "dynamodb:GetItem",
    arn("dynamodb", "table/items"),
    { target: "TransactGetItems", input: { TransactItems: [{ Get: { TableName: "items" } }] } },
  ],
  [
    "lambda:InvokeFunction",
    arn("lambda", "function:fn"),
    { path: "/2015-03-31/functions/fn/invocations" },
  ],
  ["s3:GetObject", "arn:aws:s3:::files/a b", { path: "/files/a%20b?x-id=GetObject" }],
  ["s3:ListBucket", "arn:aws:s3:::files", { path: "/files/?list-type=2" }],
])("needs %s on %s", (Action, Resource, call) => {
  const [service = ""] = Action.split(":");
  expect(listWarnings([role()], service, call)).toEqual([
    expect.stringContaining(`${Action} on ${Resource},`),
  ]);
  expect(listWarnings([role(), policy({ ...allow, Action, Resource })], service, call)).toEqual([]);
});

test.each<[string, string, Call]>([
  ["a queue outside the app", "sqs", { ...send, input: { QueueUrl: "http://127.0.0.1/0/other" } }],
  ["other credentials", "sqs", { ...send, key: "made-up" }],
  ["an unknown S3 operation", "s3", { path: "/files/a?tagging" }],
  ["an unknown service", "states", { target: "StartExecution", input: {} }],
  ["no JSON body", "sqs", { target: "SendMessage" }],
])("ignores a call with %s", (_, service, call) => {
  expect(listWarnings([role()], service, call)).toEqual([]);
});

const replicaArn = arn("secretsmanager", "secret:key", "eu-west-1");

test.each(["key", replicaArn, `${replicaArn}-AbCdEf`, secretArn])(
  "needs a grant on the replica to read %s in its region",
  (SecretId) => {
    const call = { target: "GetSecretValue", region: "eu-west-1", input: { SecretId } };
    const readWithGrant = (Resource: string) =>
      listWarnings(
        [role(), policy({ ...allow, Action: "secretsmanager:*", Resource })],
        "secretsmanager",
        call,
      );
    for (const granted of [secretArn, replicaArn])
      expect(readWithGrant(granted)).toEqual([expect.stringContaining(`on ${replicaArn}-AbCdEf,`)]);
    for (const suffix of ["??????", "x1Y2z3"])
      expect(readWithGrant(`${replicaArn}-${suffix}`)).toEqual([]);
  },
);

const Action = "lambda:InvokeFunction";
const permission = (properties: object) =>
  resource("Lambda::Permission", {
    Action,
    Principal: "*",
    FunctionName: arn("lambda", "function:fn"),
    ...properties,
  });

test.each<[string, number, DeployedResource]>([
  ["a public URL", 1, permission({ InvokedViaFunctionUrl: true })],
  [
    "a grant for a URL",
    1,
    policy({
      ...allow,
      Action,
      Resource: "*",
      Condition: { Bool: { "lambda:InvokedViaFunctionUrl": true } },
    }),
  ],
  ["another function's permission", 1, permission({ FunctionName: "other" })],
  [
    "the permission of a function that does not run",
    1,
    permission({ FunctionName: "not-local-Other" }),
  ],
  ["a permission by ARN", 0, permission({})],
  ["a permission by name", 0, permission({ FunctionName: "fn", Principal: roleArn })],
])("an invocation with only %s causes %i warnings", (_, count, grant) => {
  const call = { path: "/2015-03-31/functions/fn/invocations" };
  expect(listWarnings([role(), grant], "lambda", call)).toHaveLength(count);
});

test("checks the keys of a broker's state table, and advises addProducer", () => {
  const TableName = "spanmq-shop-us-sys-brain";
  const grant = policy({
    ...allow,
    Action: "dynamodb:GetItem",
    Resource: "*",
    Condition: restrictToPartitions("config"),
  });
  const read = (S: string) =>
    listWarnings([role(), grant], "dynamodb", {
      target: "GetItem",
      isOwn: true,
      input: { TableName, Key: { pk: { S } } },
    });
  expect(read("config")).toEqual([]);
  expect(read("other")).toEqual([expect.stringContaining("addProducer")]);
});

test.for([
  ["s-5e2c3de987244043-inbox", "grantRequest"],
  ["s-5e2c3de987244043-inbox-1", "grantRequest"],
  ["q-mail-inbox", "addConsumer"],
] as const)("a denied poll of %s advises %s", ([name, advice]) => {
  const input = { QueueUrl: `http://127.0.0.1/0/spanmq-shop-us-${name}` };
  const warnings = listWarnings([role()], "sqs", { target: "ReceiveMessage", isOwn: true, input });
  expect(warnings).toEqual([expect.stringContaining(advice)]);
});

test("one notice names the functions whose roles are not checked", () => {
  const lines: string[] = [];
  const labels = ["known", "imported", "outside"];
  const resources = [
    ...labels.map((path) => ({ ...resource("Lambda::Function", { Role: path }), path })),
    resource("IAM::Role", {}, "known"),
    resource("IAM::Role", { ManagedPolicyArns: [awsPolicy("PowerUserAccess")] }, "outside"),
  ];
  const predictions = new Predictions(resources, new Warnings((line) => lines.push(line)));
  predictions.reportUncheckedRoles(["known"]);
  predictions.reportUncheckedRoles(labels);
  expect(lines).toEqual([
    expect.stringMatching(/^notice: the grants of imported, outside are not checked/),
  ]);
});

test("a notice names a function whose call cannot be checked", () => {
  const lines: string[] = [];
  listWarnings([role()], "sqs", { target: "SendMessage" }, lines);
  expect(lines).toEqual([expect.stringMatching(/^notice: fn: a call to sqs is not checked/)]);
});

test("accepts three parameters if a monitoring tool's handler calls the app's", () => {
  const warnings = new Warnings(() => {});
  const Environment = { Variables: { DD_LAMBDA_HANDLER: "index.handler" } };
  const fn = resource("Lambda::Function", { Runtime: "nodejs26.x", Environment });
  new Predictions([fn], warnings).observe("fn", { hasCallback: true });
  expect(warnings.list).toEqual([]);
});
