import { App, Duration, SecretValue, Stack } from "aws-cdk-lib";
import {
  LambdaIntegration,
  LambdaRestApi,
  MockIntegration,
  RequestAuthorizer,
  TokenAuthorizer,
} from "aws-cdk-lib/aws-apigateway";
import { HttpApi } from "aws-cdk-lib/aws-apigatewayv2";
import {
  HttpJwtAuthorizer,
  HttpLambdaAuthorizer,
  HttpLambdaResponseType,
} from "aws-cdk-lib/aws-apigatewayv2-authorizers";
import { HttpLambdaIntegration } from "aws-cdk-lib/aws-apigatewayv2-integrations";
import { EventBus, EventField, Rule, RuleTargetInput, Schedule } from "aws-cdk-lib/aws-events";
import * as targets from "aws-cdk-lib/aws-events-targets";
import { Code, Function as LambdaFunction, Runtime } from "aws-cdk-lib/aws-lambda";
import { Secret } from "aws-cdk-lib/aws-secretsmanager";
import { Topic } from "aws-cdk-lib/aws-sns";
import { LambdaSubscription } from "aws-cdk-lib/aws-sns-subscriptions";
import { Queue } from "aws-cdk-lib/aws-sqs";
import { BrokerStack, readNetwork } from "spanmq/cdk";

const env = { account: "111122223333", region: "us-east-1" };
const queues = [{ name: "orders.fifo", entry: true }];
const defaults = { destinationPolicies: [{ destination: "queue://orders.fifo", home: "us" }] };
const network = readNetwork({
  network: "shop",
  defaults,
  brokers: { us: { ...env, queues } },
});
const app = new App();
const us = new BrokerStack(app, "Us", { network, broker: "us" });
const stack = new Stack(app, "My-Shop", { env });
const createFunction = (name) =>
  new LambdaFunction(stack, name, {
    runtime: Runtime.NODEJS_22_X,
    timeout: Duration.minutes(2),
    code: Code.fromAsset("asset"),
    handler: `index.${name}`,
  });
const [echo, print, authorize, read] = ["echo", "print", "authorize", "read"].map(createFunction);

const login = new Secret(stack, "Login", {
  generateSecretString: { secretStringTemplate: '{"user":"ada"}', generateStringKey: "password" },
});
const key = new Secret(stack, "Key");
new Secret(stack, "Fixed", {
  secretName: "shop/my-secret",
  secretStringValue: SecretValue.unsafePlainText("fixed"),
});
key.grantRead(read);
read.addEnvironment("KEY_NAME", key.secretName).addFunctionUrl();
echo.addEnvironment("LOGIN_NAME", login.secretName);
echo.addEnvironment("LOGIN_USER", login.secretValueFromJson("user").unsafeUnwrap());
echo.addEnvironment("KEY_ARN", key.secretArn);
echo.addEnvironment("KEY", key.secretValue.unsafeUnwrap());

const eventBus = new EventBus(stack, "Bus", { eventBusName: "shop" });
const topic = new Topic(stack, "Topic");
topic.addSubscription(new LambdaSubscription(print));
const id = EventField.fromPath("$.detail.id");
const addRule = (name, props, ...list) => new Rule(stack, name, { ...props, targets: list });
const from = (source, detail) => ({ eventBus, eventPattern: { source: [source], detail } });
addRule(
  "Placed",
  from("shop", { total: [{ numeric: [">", 0] }] }),
  new targets.SqsQueue(us.queue("orders.fifo").entry, { messageGroupId: "all" }),
  new targets.LambdaFunction(print, { event: RuleTargetInput.fromObject({ id }) }),
  new targets.SnsTopic(topic, { message: RuleTargetInput.fromText(`order ${id}`) }),
);
const missing = Queue.fromQueueArn(stack, "Missing", "arn:aws:sqs:us-east-1:111122223333:missing");
addRule("Lost", from("lost"), new targets.SqsQueue(missing));
const toPrint = (event) => new targets.LambdaFunction(print, { event });
addRule("Off", { ...from("off"), enabled: false }, toPrint());
addRule("Odd", from("odd", { id: [{ prefix: { "equals-ignore-case": "a" } }] }), toPrint());
addRule("Each", from("each"), toPrint(RuleTargetInput.fromEventPath("$.detail.lines[*]")));
addRule("Uploads", { eventPattern: { source: ["aws.s3"] } }, toPrint());
addRule("Nightly", { schedule: Schedule.rate(Duration.days(1)) }, toPrint());

const authorizer = new TokenAuthorizer(stack, "Token", { handler: authorize });
const rest = new LambdaRestApi(stack, "Rest", {
  handler: echo,
  proxy: false,
  binaryMediaTypes: ["image/png"],
});
rest.root.addProxy({ defaultMethodOptions: { authorizer } });
rest.root.addResource("mock").addMethod("GET", new MockIntegration());
const protect = (path, authorizer) =>
  rest.root.addResource(path).addMethod("GET", undefined, { authorizer });
const handler = LambdaFunction.fromFunctionName(stack, "Imported", "imported");
protect("shared", new TokenAuthorizer(stack, "Shared", { handler }));
protect(
  "uncached",
  new RequestAuthorizer(stack, "Uncached", {
    handler: authorize,
    identitySources: ["method.request.header.Cookie"],
    resultsCacheTtl: Duration.seconds(0),
  }),
);
rest.root
  .addResource("slow")
  .addMethod("GET", new LambdaIntegration(echo, { timeout: Duration.millis(50) }));

const http = new HttpApi(stack, "Http");
const integration = new HttpLambdaIntegration("Echo", echo);
const jwt = new HttpJwtAuthorizer("Jwt", "https://issuer.example", { jwtAudience: ["shop"] });
http.addRoutes({ path: "/jwt", integration, authorizer: jwt });
const simple = new HttpLambdaAuthorizer("Simple", authorize, {
  responseTypes: [HttpLambdaResponseType.SIMPLE],
});
http.addRoutes({ path: "/simple", integration, authorizer: simple });
