import { expect, test } from "vitest";
import { bodies, simulate } from "../../../support/simulator/network.ts";

const maxItemBytes = 400 * 1024;

test("two patterns carry 2,000 undeclared destinations over a link", async () => {
  const patterns = ["queue://orders.>", "topic://prices.>"];
  const network = await simulate({
    network: "test",
    brokers: { a: { region: "us-east-1" }, b: { region: "eu-west-1" } },
    links: [{ link: "a <-> b", dynamicallyIncludedDestinations: patterns }],
  });
  const client = network.connect("b");
  for (const pattern of patterns) await client.consume(pattern);
  await network.run();

  const destinations = [...bodies("queue://orders.n", 1_000), ...bodies("topic://prices.n", 1_000)];
  for (const destination of destinations) network.send("a", destination, [destination]);
  await network.run();

  expect(client.bodies().toSorted()).toEqual(destinations.toSorted());
  expect(network.problems()).toEqual([]);
  for (const broker of ["a", "b"])
    expect(Math.max(...network.rows(broker).values())).toBeLessThan(maxItemBytes);
});
