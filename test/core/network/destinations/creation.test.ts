import { expect, test } from "vitest";
import { noDisturbance } from "../../../support/simulator/disturbance.ts";
import { simulate } from "../../../support/simulator/network.ts";

test("creates a queue with its policy's visibility timeout, because a change takes a minute", async () => {
  const created: object[] = [];
  const broker = {
    region: "us-east-1",
    autoCreateDestinations: ["queue://>"],
    destinationPolicies: [{ destination: "queue://>", visibilityTimeoutSeconds: 300 }],
  };
  const control: typeof noDisturbance.control = (ports) => {
    const make: typeof ports.resources.make = (resource) => {
      created.push(resource);
      return ports.resources.make(resource);
    };
    return { ports: { ...ports, resources: { ...ports.resources, make } }, hasDied: () => false };
  };
  const net = await simulate(
    { network: "net", brokers: { a: broker } },
    { disturbance: { ...noDisturbance, control } },
  );
  net.send("a", "queue://orders", ["m"]);
  await net.run();
  expect(created[0]).toMatchObject({ destination: { name: "orders" }, visibilitySeconds: 300 });
});
