import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { connectAdmin } from "../../admin/index.ts";
import { type Client, connect } from "../../client/index.ts";
import { getBrokerAddresses } from "../../core/destination/addresses.ts";
import { brokerId } from "../../core/ids.ts";
import { type LocalNetwork, startNetwork } from "../../local/index.ts";
import { getPythonVersion, installPythonTool } from "../support/e2e/install.ts";
import { eventually } from "../support/eventually.ts";
import { sha256 } from "../support/hash.ts";

vi.stubEnv("POWERTOOLS_LOG_LEVEL", "SILENT");
vi.stubEnv("POWERTOOLS_METRICS_DISABLED", "true");

const regions = { us: "us-east-1", eu: "eu-west-1" };
type Broker = keyof typeof regions;
const body = "größe ".repeat(400_000);
const hasPython = Boolean(process.env.CI || (await getPythonVersion()));

describe.runIf(hasPython)("AWS's extended client for Python", () => {
  let python: string;
  let network: LocalNetwork;
  let us: Client;
  let eu: Client;
  const at = (broker: Broker) => ({
    network: "extended",
    broker,
    env: network.environmentFor(regions[broker]),
  });
  const addressesOf = (broker: Broker) =>
    getBrokerAddresses(
      "extended",
      { id: brokerId(broker), region: regions[broker], account: "000000000000" },
      sha256,
    );

  /** Runs the script with the emulators' endpoints and no other AWS settings. */
  async function runClient(broker: Broker, action: string, queue: string, ...rest: string[]) {
    const script = join(import.meta.dirname, "extended-client.py");
    const args = [script, action, queue, addressesOf(broker).bodyBucket.name, ...rest];
    const env = { ...at(broker).env, AWS_EC2_METADATA_DISABLED: "true" };
    const running = promisify(execFile)(python, args, { env });
    running.child.stdin?.end(action === "send" ? body : "");
    return (await running).stdout.trim();
  }

  beforeAll(async () => {
    python = await installPythonTool("amazon-sqs-extended-client", "1.0.1", "python3");
    const consumers = ["queue://plain", "queue://cleaning"].map((destination) => ({ destination }));
    network = await startNetwork(
      {
        network: "extended",
        brokers: {
          us: { region: regions.us, largeMessages: true },
          eu: { region: regions.eu, largeMessages: true, consumers },
        },
        links: ["us <-> eu"],
      },
      { subscriptionGraceSeconds: 0 },
    );
    await network.waitForRouting();
    [us, eu] = await Promise.all([connect(at("us")), connect(at("eu"))]);
  });
  afterAll(async () => {
    await Promise.all([us?.close(), eu?.close()]);
    await network?.stop();
  });

  test.each(["current", "legacy"])("sends to a client, in the %s format", async (format) => {
    const received: string[] = [];
    await eu.consume(`queue://${format}`, ({ text }) => void received.push(sha256(text)));
    await eu.ready();
    await runClient("us", "send", addressesOf("us").ingressQueue, `queue://${format}`, format);
    await eventually(() => received).toEqual([sha256(body)]);
  });

  test("receives from a client in another region, and deletes the message", async () => {
    await us.send("queue://plain", body);
    const queue = addressesOf("eu").queue("plain");
    expect(await runClient("eu", "receive", queue, "keep-payload")).toBe(sha256(body));
    const admin = await connectAdmin(at("eu"));
    expect(await admin.getDepth({ broker: "eu", destination: "queue://plain" })).toMatchObject({
      waiting: 0,
      inFlight: 0,
    });
  });

  test("cannot delete a body that another consumer needs", async () => {
    await eu.send("queue://cleaning,other", body);
    const queue = addressesOf("eu").queue("cleaning");
    await expect(runClient("eu", "receive", queue, "delete-payload")).rejects.toThrow(
      "AccessDenied",
    );
    const received: string[] = [];
    await eu.consume("queue://other", ({ text }) => void received.push(sha256(text)));
    await eventually(() => received).toEqual([sha256(body)]);
  });
});
