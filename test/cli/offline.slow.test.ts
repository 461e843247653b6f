import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { findInstallSource } from "../../cli/project/project-template.ts";
import { aMesh } from "../support/large-networks.ts";
import { createDirectory, runCli } from "./run-cli.ts";
import { runInProcess } from "./run-in-process.ts";

const network = {
  network: "shop",
  brokers: { us: { region: "us-east-1" }, eu: { region: "eu-west-1" } },
};

describe("usage", () => {
  test.for(["init", "check", "demo", "local", "send", "receive"])(
    "%s --help shows examples",
    async (command) => {
      expect(await runInProcess([command, "--help"])).toMatchObject({
        code: 0,
        stdout: expect.stringContaining(`Examples:\n  spanmq ${command}`),
      });
    },
  );

  test.for([
    ["recieve", 2, "Did you mean receive?"],
    ["receive a --count 0", 2, "at least 1"],
    ["send a b", 2, "one of: us, eu"],
    ["send a b -b ap", 2, 'no broker "ap"'],
    ["send a b -c network.jsonc --network other", 2, "not other"],
    // What a shell passes for: link stop us -> eu
    ["link stop us -", 2, "Quote the link's name"],
    ["durable delete", 2, "subscription"],
    ["local missing.jsonc", 1, "spanmq init"],
    ["check --destination orders.>", 2, "without wildcards"],
    ["init network.jsonc", 1, "is a file"],
  ] as const)("spanmq %s exits with %i and gives advice", async ([line, code, advice]) => {
    const result = await runInProcess(line.split(" "), {
      cwd: createDirectory({ "network.jsonc": network }),
    });
    expect(result).toEqual({ code, stdout: "", stderr: expect.stringContaining(advice) });
    expect(result.stderr).not.toMatch(/^\s+at /m);
  });

  test("spanmq local does not write its environment over another file", async () => {
    const cwd = createDirectory({ "network.jsonc": network });
    const args = ["local", "--port", "0", "--write-env", "network.jsonc"];
    const stderr = expect.stringMatching(/Choose another file(?!.*^\s+at )/ms);
    expect(await runCli(args, { cwd })).toEqual({ code: 1, stdout: "", stderr });
  });
});

test("why explains a cause once if it blocks the routes of several brokers", async () => {
  const cwd = createDirectory({
    "network.jsonc": {
      ...network,
      brokers: { ...network.brokers, ap: { region: "ap-south-1" } },
      links: [
        { link: "us -> eu", networkTTL: 2 },
        { link: "eu -> ap", networkTTL: 2, excludedDestinations: ["queue://orders"] },
      ],
    },
  });
  const { stdout } = await runInProcess(["why", "orders", "--to", "ap", "--offline"], { cwd });
  expect(stdout.match(/Fix: .*excludedDestinations/g)).toHaveLength(1);
  expect(stdout).toContain(
    "\neu -> ap: blocked\n  Cause (excluded): The same as for us -> eu -> ap above.\n",
  );
});

describe("init", () => {
  test("creates a valid project that does not fetch spanmq from the registry", async () => {
    const cwd = join(createDirectory(), "new", "project");
    expect(await runInProcess(["init", cwd])).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("spanmq.tgz"),
    });
    const manifest = JSON.parse(readFileSync(join(cwd, "package.json"), "utf8"));
    expect(manifest.dependencies).toEqual({});
    expect(Object.keys(manifest.devDependencies)).toEqual(["aws-cdk", "aws-cdk-lib", "constructs"]);
    expect(await runInProcess(["check", "--strict"], { cwd })).toMatchObject({
      code: 0,
      stdout: expect.stringContaining("2 brokers"),
    });
  });

  test("keeps existing files and adapts to them", async () => {
    const files = {
      "network.json": "{}",
      "package.json": "\ufeff{}",
      "cdk.json": '{"app":"other"}',
      ".gitignore": "mine",
    };
    const cwd = createDirectory(files);
    const report = JSON.parse((await runInProcess(["init", "--json"], { cwd })).stdout);
    expect(report.created).toEqual(["app.mjs"]);
    expect(report.nextSteps).toContain('npx cdk deploy --all --app "node app.mjs"');
    expect(readFileSync(join(cwd, "app.mjs"), "utf8")).not.toContain('"network.jsonc"');
    for (const [name, content] of Object.entries(files))
      expect(readFileSync(join(cwd, name), "utf8")).toBe(content);
  });

  test.for([
    ["file:vendor/spanmq.tgz", "file:../vendor/spanmq.tgz"],
    ["file:vendor\\spanmq.tgz", "file:../vendor/spanmq.tgz"],
    ["git+https://example.com/spanmq.git", "git+https://example.com/spanmq.git"],
    ["^0.1.0", undefined],
    ["npm:spanmq@latest", undefined],
  ])("turns the installed source %s into %s", ([spanmq, expected]) => {
    const host = createDirectory({ "package.json": { dependencies: { spanmq } } });
    expect(findInstallSource(join(host, "node_modules", "spanmq"), join(host, "project"))).toBe(
      expected,
    );
  });
});

describe("check", () => {
  test("reports errors as JSON and exits with 1", async () => {
    const { code, stdout } = await runInProcess(["check", "--json"], {
      cwd: createDirectory({ "network.jsonc": { ...network, linsk: [] } }),
    });
    expect(code).toBe(1);
    expect(JSON.parse(stdout)).toMatchObject({
      ok: false,
      errors: [expect.stringContaining("linsk")],
    });
  });

  test("refuses a FIFO queue without a home, and says how to give it one", async () => {
    const defaults = { queues: ["orders.fifo"] };
    const cwd = createDirectory({ "network.jsonc": { ...network, defaults } });
    expect(await runInProcess(["check"], { cwd })).toMatchObject({
      code: 1,
      stderr: expect.stringContaining('"queue://orders.fifo", "home": "us"'),
    });
  });

  test("suggests the audit for a replay policy that was copied from ActiveMQ", async () => {
    const policy = { replayWhenNoConsumers: true, enableAudit: false };
    const destinationPolicies = [{ destination: "queue://>", ...policy }];
    const file = { ...network, defaults: { destinationPolicies } };
    const cwd = createDirectory({ "network.jsonc": file });
    const { stdout } = await runInProcess(["check", "--strict", "--json"], { cwd });
    expect(JSON.parse(stdout)).toMatchObject({ ok: true, suggestions: [{ id: "replay-audit" }] });
  });

  test("warns of a subscription's mistyped topic", async () => {
    const consumers = [{ destination: "topic://price", clientID: "app", subscriptionName: "all" }];
    const us = { region: "us-east-1", topics: ["prices"], consumers };
    const cwd = createDirectory({ "network.jsonc": { ...network, brokers: { us } } });
    expect(await runInProcess(["check", "--strict"], { cwd })).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^warning \(mistyped-name\): .*did you mean "prices"/),
    });
  });

  test("warns of the keys that a narrower policy loses", async () => {
    const destinationPolicies = [
      { destination: "queue://>", redeliveryPolicy: { maximumRedeliveries: 7 } },
      { destination: "queue://orders.new", direct: true },
    ];
    const us = { region: "us-east-1", queues: ["orders.new"], destinationPolicies };
    const cwd = createDirectory({ "network.jsonc": { ...network, brokers: { us } } });
    expect(await runInProcess(["check", "--strict"], { cwd })).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/^warning \(policy-keys\): .* loses its redeliveryPolicy/),
    });
  });

  test("refuses a file that is not UTF-8, with its line", async () => {
    // "Łódź" in Windows-1250.
    const consumers = [{ destination: "topic://a", selector: "city = '\xa3\xf3d\x9f'" }];
    const file = { ...network, brokers: { us: { region: "us-east-1", consumers } } };
    const cwd = createDirectory({});
    writeFileSync(join(cwd, "network.jsonc"), JSON.stringify(file), "latin1");
    expect(await runInProcess(["check"], { cwd })).toMatchObject({
      code: 1,
      stderr: expect.stringMatching(/network\.jsonc:1: .* save the file as UTF-8/),
    });
  });

  test("prints a destination's effective policy, for all brokers or one", async () => {
    const defaults = { queues: ["a"], policy: { redeliveryPolicy: { maximumRedeliveries: 5 } } };
    const us = { region: "us-east-1", destinationPolicies: [{ destination: "a", direct: true }] };
    const brokers = { ...network.brokers, us, ap: { region: "ap-south-1" } };
    const cwd = createDirectory({ "network.jsonc": { ...network, defaults, brokers } });
    const { stdout } = await runInProcess(["check", "--destination", "a"], { cwd });
    expect(stdout.split("\n\n").slice(1)).toEqual([
      expect.stringMatching(
        /^queue:..a at us uses the policy for queue:..a:.*ies":5.*direct: true/s,
      ),
      expect.stringMatching(/^queue:..a at eu, ap uses the policy for queue:..>:.*ies":5/s),
    ]);
    const one = await runInProcess(["check", "--destination", "a", "-b", "eu", "--json"], { cwd });
    expect(JSON.parse(one.stdout)).toMatchObject({
      ok: true,
      effectivePolicies: [{ broker: "eu", matched: "queue://>", policy: defaults.policy }],
    });
  });

  test("says which queues are direct, and still passes with --strict", async () => {
    const defaults = { queues: ["a", "b.fifo"], policy: { direct: "auto" } };
    const file = { ...network, defaults, bestEffortFifoQueues: ["b.fifo"] };
    const cwd = createDirectory({ "network.jsonc": file });
    const direct = [
      "Direct from us, eu, to consumers at most one link away: queue://a.",
      "Not direct from us, eu: queue://b.fifo, because a change of route would break a FIFO queue's order.",
    ];
    const stdout = expect.stringContaining(direct.join("\n"));
    expect(await runInProcess(["check", "--strict"], { cwd })).toMatchObject({ code: 0, stdout });
    expect(JSON.parse((await runInProcess(["check", "--json"], { cwd })).stdout).direct).toEqual(
      direct,
    );
  });

  test("fails on a warning only with --strict", async () => {
    const us = {
      region: "us-east-1",
      networkConnectors: [
        { name: "a", to: "eu" },
        { name: "b", to: "eu" },
      ],
    };
    const cwd = createDirectory({
      "network.jsonc": { ...network, brokers: { ...network.brokers, us } },
    });
    const stderr = expect.stringContaining("warning (parallel-links)");
    expect(await runInProcess(["check"], { cwd })).toMatchObject({ code: 0, stderr });
    expect(await runInProcess(["check", "--strict"], { cwd })).toMatchObject({ code: 1, stderr });
  });
});

test("check rejects a network that exceeds the stack limits and names the remedy", async () => {
  const cwd = createDirectory({ "network.jsonc": aMesh(50) });
  expect(await runInProcess(["check"], { cwd })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("49 linked brokers, but the limit is 25; link the brokers"),
  });
});

test("check rejects a broker without room for the feed queues of its FIFO topics", async () => {
  const topics = Array.from({ length: 150 }, (_, index) => `t${index}.fifo`);
  const brokers = { ...network.brokers, us: { ...network.brokers.us, topics } };
  const file = { ...network, brokers, links: ["us -> eu"] };
  const cwd = createDirectory({ "network.jsonc": file });
  expect(await runInProcess(["check"], { cwd })).toMatchObject({
    code: 1,
    stderr: expect.stringContaining("each of its 150 FIFO topics needs its own feed queue"),
  });
});
