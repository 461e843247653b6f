// Synthesises a gateway from the installed package, into the given folder.
const cdk = require("aws-cdk-lib");
const { Broker, GatewayService, readNetwork } = require("spanmq/cdk");

const app = new cdk.App({ outdir: process.argv[2] });
const stack = new cdk.Stack(app, "Messaging");
const network = readNetwork({ network: "shop", brokers: { us: { region: "us-east-1" } } });
const domainName = "mq.example.com";
new GatewayService(stack, "Gateway", {
  broker: Broker.fromNetwork(stack, "Us", { network, broker: "us" }),
  vpc: new cdk.aws_ec2.Vpc(stack, "Vpc"),
  certificate: new cdk.aws_certificatemanager.Certificate(stack, "Certificate", { domainName }),
  domainName,
  users: new cdk.aws_secretsmanager.Secret(stack, "Users"),
  destinations: ["orders.>"],
});
app.synth();
