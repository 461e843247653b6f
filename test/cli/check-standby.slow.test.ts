import { expect, test } from "vitest";
import { createDirectory } from "./run-cli.ts";
import { runInProcess } from "./run-in-process.ts";

test("check refuses an overridden standby", async () => {
  const network = {
    network: "orders",
    defaults: {
      queues: ["jobs"],
      destinationPolicies: [{ destination: "jobs", standby: { broker: "eu", mode: "async" } }],
    },
    brokers: {
      us: { region: "us-east-1", destinationPolicies: [{ destination: "jobs" }] },
      eu: { region: "eu-west-1" },
    },
    links: ["us <-> eu"],
  };
  const cwd = createDirectory({ "network.jsonc": network });
  expect(await runInProcess(["check"], { cwd })).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/destinationPolicies.*"standby": false/),
  });
});

test("check refuses a standby that protects nothing", async () => {
  const destinationPolicies = ["queue://>", "topic://>"].map((destination) => ({
    destination,
    standby: false,
  }));
  const network = {
    network: "orders",
    defaults: { destinationPolicies },
    brokers: { us: { region: "us-east-1" }, eu: { region: "eu-west-1" } },
    links: [{ link: "us <-> eu", standby: "sync" }],
  };
  const cwd = createDirectory({ "network.jsonc": network });
  expect(await runInProcess(["check"], { cwd })).toMatchObject({
    code: 1,
    stderr: expect.stringMatching(/links.*protects nothing/),
  });
});
