import { expect, test } from "vitest";
import { createDirectory, runCli } from "./run-cli.ts";

test("check warns of an overridden standby, and still passes with --strict", async () => {
  const network = {
    network: "orders",
    defaults: { queues: ["jobs"], destinationPolicies: [{ destination: "jobs", standby: "eu" }] },
    brokers: {
      us: { region: "us-east-1", destinationPolicies: [{ destination: "jobs" }] },
      eu: { region: "eu-west-1" },
    },
    links: ["us <-> eu"],
  };
  const cwd = createDirectory({ "network.jsonc": network });
  expect(await runCli(["check", "--strict"], { cwd })).toMatchObject({
    code: 0,
    stderr: expect.stringMatching(/^warning \(standby-overridden\): .* loses its standby/),
  });
});

test("check says that nothing is protected, and still passes with --strict", async () => {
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
  expect(await runCli(["check", "--strict"], { cwd })).toMatchObject({
    code: 0,
    stdout: expect.not.stringContaining("Protected"),
    stderr: expect.stringMatching(/^warning \(standby-unused\): nothing is protected/),
  });
});
