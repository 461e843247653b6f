import { expect, test } from "vitest";
import { listAutomaticObstacles } from "../../../core/config/failover.ts";
import { getBrokerConfig } from "../../../core/config/network.ts";
import { brokerId } from "../../../core/ids.ts";
import { parseNetworkOrThrow } from "../../../infra/network/read-network.ts";

test("the advice to replace a plain consumer warns that its work would repeat", () => {
  const us = { region: "us-east-1", consumers: [{ destination: "queue://orders" }] };
  const links = [{ link: "us <-> eu", standby: "sync" }];
  const input = {
    network: "shop",
    brokers: { us, eu: { region: "eu-west-1" } },
    links,
  };
  const network = parseNetworkOrThrow(input, "123456789012");
  const at = (broker: string) => getBrokerConfig(network, brokerId(broker));
  expect(listAutomaticObstacles(at("us"), at("eu"))).toEqual([
    expect.stringMatching(/Use a SpanMqFunction.*repeats up to 15 days.*"spanmq doctor"/),
  ]);
});
