import { expect, test } from "vitest";
import {
  findDeclaringBrokers,
  listNonCreatableAt,
  withAlsoDeclared,
} from "../../../core/config/also-declared.ts";
import { omitRepeatedDeclarations } from "../../../core/demand/declarations.ts";
import type { DemandGroup } from "../../../core/demand/demand.ts";
import { brokerId } from "../../../core/ids.ts";
import { aBrokerConfig } from "../../support/broker-config.ts";
import { networkOf } from "../../support/simulator/topologies.ts";

function describeUs(brokers: Record<string, object>) {
  const network = networkOf("us <-> eu, us <-> ap", {}, { brokers });
  const others = ["eu", "ap"].map((broker) => aBrokerConfig(network, broker));
  return withAlsoDeclared(aBrokerConfig(network, "us"), others);
}

test("groups a broker's destinations by the other brokers that declare them", () => {
  const config = describeUs({
    us: { queues: ["a", "b", "c", "own"], topics: ["a"] },
    eu: { queues: ["a", "b", "c", "other"] },
    ap: { queues: ["a", "b"], topics: ["a"] },
  });
  expect(config.alsoDeclared).toEqual([
    { brokers: ["ap", "eu"], destinations: ["queue://a", "queue://b"] },
    { brokers: ["eu"], destinations: ["queue://c"] },
    { brokers: ["ap"], destinations: ["topic://a"] },
  ]);
  expect(findDeclaringBrokers(config, "queue://own")).toBeUndefined();
});

test("stores nothing if no destination is declared twice", () => {
  expect(describeUs({ us: { queues: ["own"] } })).not.toHaveProperty("alsoDeclared");
});

test("a probe lists the destinations that its receiver declares and cannot create", () => {
  const config = describeUs({
    us: { topics: ["a", "a.fifo", "own.fifo"] },
    eu: { topics: ["a", "a.fifo"] },
    ap: { topics: ["a"], autoCreateDestinations: [] },
  });
  expect(listNonCreatableAt(config, brokerId("eu"))).toEqual(["topic://a.fifo"]);
  expect(listNonCreatableAt(config, brokerId("ap"))).toEqual(["topic://a"]);
});

test("demand that is passed on names the brokers only on each origin's shortest path", () => {
  const aGroup = (origin: string, ...path: string[]) =>
    ({ origin, path, declaredAt: ["us"] }) as unknown as DemandGroup;
  const groups = [aGroup("a", "a", "b"), aGroup("a", "a"), aGroup("c", "c", "b")];
  expect(omitRepeatedDeclarations(groups).map(({ declaredAt }) => declaredAt)).toEqual([
    undefined,
    ["us"],
    ["us"],
  ]);
});
