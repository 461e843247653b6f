import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { login } from "./java.ts";

const sourceCommand = join(import.meta.dirname, "../../../cli/spanmq.entry.ts");

export interface BridgeProcess {
  readonly pid: number;
  /** Throws with the process's output if it has exited. */
  checkRunning(): void;
  /** Sends the signal and waits for the exit. */
  kill(signal?: NodeJS.Signals): Promise<void>;
}

/** Runs `spanmq bridge run` on a file with the given content. */
export function startBridgeProcess(
  content: object,
  { env = {}, command = sourceCommand }: { env?: object; command?: string } = {},
): BridgeProcess {
  const folder = mkdtempSync(join(tmpdir(), "spanmq-bridge-"));
  const file = join(folder, "bridge.json");
  writeFileSync(file, JSON.stringify(content));
  const child = spawn(process.execPath, [command, "bridge", "run", file], {
    env: {
      BROKER_PASSWORD: login.password,
      AWS_EC2_METADATA_DISABLED: "true",
      NODE_COMPILE_CACHE: join(import.meta.dirname, "../../../.cache/brokers/node"),
      ...env,
    },
  });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) {
    stream.on("data", (text) => {
      output = `${output}${text}`.slice(-4000);
    });
  }
  const exited = once(child, "close").then(() => rmSync(folder, { recursive: true }));
  return {
    pid: child.pid ?? 0,
    checkRunning() {
      if (child.exitCode !== null) throw new Error(`The bridge exited.\n${output}`);
    },
    kill(signal = "SIGKILL") {
      child.kill(signal);
      return exited;
    },
  };
}

/** Returns an AMQP source or target for a bridge file. */
export function describeAmqpEnd(port: number, destination: string): object {
  const credentials = { username: login.username, passwordEnv: "BROKER_PASSWORD" };
  return { provider: "amqp", url: `amqp://127.0.0.1:${port}`, destination, credentials };
}
