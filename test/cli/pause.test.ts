import { LambdaClient } from "@aws-sdk/client-lambda";
import { Command } from "commander";
import { expect, onTestFinished, test, vi } from "vitest";
import { createAdmin } from "../../admin/connect.ts";
import { addPauseCommands } from "../../cli/admin/pause.ts";
import { createFakeBroker, region, toNetwork } from "../admin/fake-broker.ts";
import { stubClient } from "../support/stub.ts";

const input = {
  network: "n",
  bestEffortFifoQueues: ["steps.fifo"],
  defaults: {
    queues: ["jobs", "steps.fifo", "homed.fifo"],
    destinationPolicies: [{ destination: "queue://homed.fifo", home: "us" }],
  },
  brokers: { us: { region }, eu: { region } },
  links: ["us <-> eu"],
};

/** Returns a function that runs a command. The functions consume `jobs`. */
function start(functions: string[] = []) {
  const brokers = ["us", "eu"].map((name) => {
    const broker = createFakeBroker(input, name, () => ({}));
    const mappings = functions.map((UUID) => ({
      UUID,
      FunctionArn: `arn:aws:lambda:${region}:000000000000:function:${UUID}`,
      EventSourceArn: broker.addresses.own.destinationArn({ kind: "queue", name: "jobs" }),
      State: "Enabled",
    }));
    const client = new LambdaClient({ region, endpoint: "http://127.0.0.1:1" });
    const lambda = stubClient(client, async ({ UUID }: { UUID?: string }) => {
      for (const mapping of mappings) if (mapping.UUID === UUID) mapping.State = "Disabled";
      return { EventSourceMappings: mappings };
    });
    return { ...broker, getLambda: () => lambda };
  });
  const stdout = vi.spyOn(process.stdout, "write").mockReturnValue(true);
  const stderr = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => void vi.restoreAllMocks());
  return async (line: string) => {
    vi.clearAllMocks();
    const program = new Command().exitOverride();
    addPauseCommands(program, async () => createAdmin(toNetwork(brokers)));
    await program.parseAsync(line.split(" "), { from: "user" });
    return {
      stdout: stdout.mock.calls.join(""),
      notes: stderr.mock.calls.map(([text]) => String(text).trim()),
    };
  };
}

test("a resume at one broker names the brokers that stay paused", async () => {
  const run = start();
  await run("pause jobs");
  expect((await run("resume jobs --broker eu")).notes).toEqual([
    "warning: queue://jobs stays paused at us. Omit --broker to resume it everywhere.",
  ]);
  expect((await run("resume jobs --broker us")).notes).toEqual([]);
});

test("warns once that a FIFO queue without a home can be reordered", async () => {
  const run = start();
  expect((await run("pause steps.fifo")).notes).toEqual([expect.stringContaining("reorder")]);
  expect((await run("pause homed.fifo")).notes).toEqual([]);
});

test.for(["pause", "resume"])("%s says that a home overrides --broker", async (verb) => {
  const run = start();
  await run("pause homed.fifo");
  expect((await run(`${verb} homed.fifo --broker eu`)).notes).toEqual([
    "queue://homed.fifo has a home, so the command applies to every broker.",
  ]);
});

test.for([
  ["topic://prices", "name a durable subscription with --subscription"],
  ["a,b", "name one queue, without wildcards or commas"],
])("explains why %s cannot be paused", async ([name, reason]) => {
  await expect(start()(`pause ${name}`)).rejects.toThrow(reason);
});

test.for([
  [["a"], "the Lambda consumer a."],
  [["a", "b"], "the Lambda consumers a, b."],
] as const)("names the functions %j", async ([functions, text]) => {
  expect((await start([...functions])("pause jobs")).stdout).toContain(text);
});

test("says that Lambda consumers do not stop at once", async () => {
  expect((await start(["a"])("pause jobs")).stdout).toContain("Lambda consumers also need time");
});
