import { Duration, Lazy } from "aws-cdk-lib";
import { HostedZone } from "aws-cdk-lib/aws-route53";
import { expect, test } from "vitest";
import { parseNetworkOrThrow } from "../../infra/network/read-network.ts";
import { listAnnotations } from "../support/template/annotations.ts";
import { addGatewayStack } from "../support/template/gateway.ts";
import { anApp, usAccount } from "../support/template/networks.ts";

function build(overrides: object, settings: object = {}) {
  const us = { region: "us-east-1", account: usAccount, ...settings };
  const network = parseNetworkOrThrow({ network: "orders", brokers: { us } });
  return addGatewayStack(anApp(), network, overrides).stack;
}

test.for<[object, string]>([
  [{ topics: ["queue://a"] }, "needs topics in `topics`, not queue://a"],
  [{ topics: ["ActiveMQ.Advisory.Queue"] }, "needs topics in `topics`"],
  [{ topics: [1] }, "needs a list as `topics`"],
  [{ fifo: ["temp-queue://a"] }, "temp-queue://a"],
  [{ failover: "false" }, "needs true or false as `failover`"],
  [{ domainName: "ssl://mq.example.com" }, "needs a host name as `domainName`"],
  [{ domainName: "mq.example.com:61617" }, "needs a host name as `domainName`"],
  [{ hostedZone: { zoneName: "ample.com" } }, "mq.example.com is outside its `hostedZone`"],
  [
    { certificate: { certificateArn: "arn:aws:acm:eu-west-1:1:certificate/1" } },
    "not in eu-west-1",
  ],
  [{ atomicCommit: false }, "atomicCommit cannot be used"],
  [{ drainTimeout: 20 }, "needs a Duration as `drainTimeout`"],
  [{ drainTimeout: Duration.seconds(0) }, "at least 1 millisecond"],
  [{ transactionTable: "once" }, "needs an AuditTable as `transactionTable`"],
])("refuses a prop that would fail later, case %#", ([overrides, problem]) => {
  expect(() => build(overrides)).toThrow(problem);
});

test.for<[string, object]>([
  ["a zone in another spelling", { hostedZone: { zoneName: "Example.com.", hostedZoneId: "Z1" } }],
  ["a name from a token", { domainName: Lazy.string({ produce: () => "mq.example.com" }) }],
  [
    "a zone without a name",
    (stack: never) => ({ hostedZone: HostedZone.fromHostedZoneId(stack, "Zone", "Z1") }),
  ],
])("accepts %s", ([, overrides]) => {
  expect(() => build(overrides)).not.toThrow();
});

test("reports the topics that the broker lacks", () => {
  const stack = build(
    { topics: ["prices", "rates", "bids", "news.>"], fifo: ["topic://bids"] },
    { topics: ["prices", "bids"], autoCreateDestinations: [] },
  );
  expect(listAnnotations(stack, "warning")).toEqual([
    expect.stringContaining("topic://rates, topic://bids.fifo in `topics`"),
  ]);
});
