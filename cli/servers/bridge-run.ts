import type { Command } from "commander";
import type { BridgeEvent, HealthServer, StandaloneBridge } from "../../bridge/index.ts";
import { createIntegerParser } from "../terminal/arguments.ts";
import { CliError } from "../terminal/errors.ts";
import { escapeLine, print, toJson } from "../terminal/output.ts";
import { waitForShutdownSignal } from "../terminal/shutdown.ts";
import type { LoadedBridge } from "./bridge-file.ts";
import { tuneHeap } from "./heap.ts";

interface RunOptions {
  readonly check?: boolean;
  readonly json?: boolean;
  readonly healthPort?: number;
  readonly healthHost?: string;
}

/** Prints one line about a bridge: the fields as JSON, or else the text. */
type Log = (bridgeName: string, fields: object, text: string) => void;

const statusIntervalMs = 60_000;
const exitGraceMs = 500;

const help = `
Examples:
  spanmq bridge run bridge.jsonc
  spanmq bridge run bridge.jsonc --check
  spanmq bridge run bridge.jsonc --health-port 9464

A bridge file:
  {
    "name": "orders",
    "source": { "url": "amqp://localhost:5672", "destination": "queue://orders" },
    "target": { "arn": "arn:aws:sqs:eu-west-1:123456789012:orders" },
    "qualityOfServiceMode": "DUPLICATES_OK"
  }

Ctrl-C or SIGTERM finishes the batches in flight and exits with 0.
If a bridge fails for good, the command stops the others and exits with 1.`;

export function addBridgeRunCommand(group: Command): void {
  group
    .command("run")
    .description("run JMS bridges in this process, without deploying anything")
    .argument("<file>", "a JSON file, which may have comments")
    .option("--check", "validate the file and exit without connecting")
    .option("--json", "print one JSON object per line")
    .option(
      "--health-port <port>",
      "serve /health and Prometheus /metrics on this port",
      createIntegerParser(0, 65_535),
    )
    .option("--health-host <address>", "address for --health-port (default: 127.0.0.1)")
    .addHelpText("after", help)
    .action(runBridgeFile);
}

async function runBridgeFile(file: string, options: RunOptions): Promise<void> {
  const { check, json } = options;
  if (options.healthHost !== undefined && options.healthPort === undefined)
    throw new CliError("--health-host needs a port: add --health-port");
  const { loadBridgeFile } = await import("./bridge-file.ts");
  const { describeEvent } = await import("../../bridge/events.ts");

  function log(bridge: string, fields: object, text: string): void {
    const time = check ? undefined : new Date().toISOString();
    if (json) print(toJson({ time, bridge, ...fields }));
    else print(escapeLine(`${time ? `${time} ` : ""}${bridge}: ${text}`));
  }

  const loaded = await loadBridgeFile(file, (name: string, event: BridgeEvent) =>
    log(name, event, describeEvent(event)),
  );
  for (const entry of loaded) logSettings(entry, log);
  const bridges = loaded.map(({ bridge }) => bridge);
  if (check) return;
  tuneHeap();
  const server = await serveHealth(bridges, options, log);
  try {
    await runUntilStopped(bridges, log);
  } finally {
    await server?.close();
  }
}

async function serveHealth(
  bridges: readonly StandaloneBridge[],
  { healthPort: port, healthHost: host }: RunOptions,
  log: Log,
): Promise<HealthServer | undefined> {
  if (port === undefined) return undefined;
  const { serveBridgeHealth } = await import("../../bridge/monitoring/bridges.ts");
  const server = await serveBridgeHealth(bridges, { port, host });
  const { url } = server;
  for (const { settings } of bridges)
    log(settings.name, { event: "listening", url }, `serving ${url}/health and ${url}/metrics`);
  return server;
}

async function runUntilStopped(bridges: readonly StandaloneBridge[], log: Log): Promise<void> {
  const signalled = waitForShutdownSignal();
  const statusTimer = setInterval(() => logStatus(bridges, log), statusIntervalMs);
  await Promise.race([
    signalled,
    ...bridges.map((bridge) => bridge.start().then(bridge.whenStopped)),
  ]);
  const failed = bridges.find(({ state }) => state === "failed");
  await Promise.all(bridges.filter(({ state }) => state !== "failed").map(({ stop }) => stop()));
  clearInterval(statusTimer);
  logStatus(bridges, log);
  // A provider that did not disconnect in time must not keep the process alive.
  setTimeout(() => process.exit(), exitGraceMs).unref();
  if (failed) throw new CliError(`bridge ${failed.settings.name} failed: ${failed.lastError}`);
}

function logSettings({ bridge: { settings }, source, target }: LoadedBridge, log: Log): void {
  const { name, qualityOfServiceMode } = settings;
  const text = `${source} -> ${target} (${qualityOfServiceMode})`;
  log(name, { event: "settings", source, target, settings }, text);
}

function logStatus(bridges: readonly StandaloneBridge[], log: Log): void {
  for (const { settings, state, counters, health } of bridges) {
    const counts = Object.entries(counters)
      .filter(([name, count]) => count > 0 || name === "messageCount")
      .map(([name, count]) => `${name} ${count}`);
    const { inFlightCount, lastProgressAt, problem } = health;
    const lastProgress =
      lastProgressAt === undefined ? "none" : new Date(lastProgressAt).toISOString();
    const parts = [state, ...counts, `in flight ${inFlightCount}`, `last progress ${lastProgress}`];
    if (problem !== undefined && state !== "stopped") parts.push(`problem: ${problem}`);
    log(settings.name, { event: "status", state, counters, health }, parts.join(", "));
  }
}
