import { expect, test } from "vitest";
import { getLocalAddresses } from "../../../core/broker/local-addresses.ts";
import { listEntryQueues } from "../../../core/config/entry-queues.ts";
import { getBrokerConfig } from "../../../core/config/network.ts";
import { brokerId } from "../../../core/ids.ts";
import { parseNetworkOrThrow } from "../../../infra/network/read-network.ts";
import { sha256 } from "../../support/hash.ts";

function configure(settings: object) {
  const brokers = {
    us: { region: "us-east-1", ...settings },
    eu: { region: "eu-west-1", networkConnectors: [{ name: "main", to: "us" }] },
  };
  const network = parseNetworkOrThrow(
    { network: "shop", brokers, bestEffortFifoQueues: [">"] },
    "123456789012",
  );
  return getBrokerConfig(network, brokerId("us"));
}

test.each([
  ["uploads", /^spanmq-shop-us-in-uploads$/],
  ["seats.new.fifo", /^spanmq-shop-us-in-seats-new\.fifo$/],
  ["注/a", /^spanmq-shop-us-in-_x6ce8__x2f_a$/],
  [`${"x".repeat(200)}.fifo`, /^(?=.{80}$)spanmq-shop-us-in-x+_h[\da-f]{20}\.fifo$/],
])("names entry queue %#", (name, expected) => {
  const config = configure({ queues: [{ name, entry: true }, "other"] });
  const names = listEntryQueues(config, getLocalAddresses(config, sha256));
  expect(names).toEqual([expect.stringMatching(expected)]);
});

test("stores nothing for a broker without entry queues", () => {
  expect(configure({ queues: [{ name: "a", entry: false }] })).not.toHaveProperty("entryQueues");
});

test.each([
  [{ name: "eu.main" }, "same name as the inbound queue of link"],
  [{ name: "eu.main.fifo" }, "same name as the inbound queue of link"],
  [{ name: "prices" }, "same name as the entry queue of queue://prices"],
  [{ name: "a,b" }, "must be one destination"],
  [{ entry: false, entrySources: [] }, 'only together with "entry": true'],
  [{ entrySources: ["*"] }, "must be an account id"],
  [{ entrySources: ["arn:aws:s3:::uploads-*"] }, "must be an account id"],
  [{ entrySources: ["arn:aws:sns:us-east-1:*:news"] }, "must be an account id"],
  [{ entrySources: [123456789012] }, "account id in quotes"],
  [{ name: "a.fifo", entrySources: ["arn:aws:s3:::uploads"] }, "S3 cannot send to a FIFO"],
  [{ entrySources: Array(17).fill("123456789012") }, "at most 16 sources"],
])("refuses %j", (queue, error) => {
  const queues = [{ name: "uploads", entry: true, ...queue }];
  expect(() => configure({ queues, topics: [{ name: "prices", entry: true }] })).toThrow(error);
});
