// Stands in for ECS and a Network Load Balancer. It takes everything from a synthesised template,
// and changes only addresses, ports and the folders of volumes.

import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { type AddressInfo, connect, type Socket } from "node:net";
import { delimiter, join } from "node:path";
import { createInterface } from "node:readline";
import { createServer } from "node:tls";
import type { Stack } from "aws-cdk-lib";
import { onTestFinished, vi } from "vitest";
import { scratchFolder } from "../../support/scratch-folder.ts";
import { readGatewayTask } from "../../support/template/gateway.ts";
import { findFreePort } from "./broker.ts";

export interface Task {
  readonly child: ChildProcess;
  readonly exited: Promise<unknown[]>;
  /** The local port for each container port. */
  readonly ports: ReadonlyMap<number, number>;
  readonly log: Record<string, unknown>[];
  readMetric(name: string): Promise<number>;
}

interface TaskOptions {
  /** The folder of the cloud assembly, which stands for the asset bucket. */
  readonly assembly: string;
  readonly secret: string;
  readonly env: Readonly<Record<string, string>>;
}

/** Runs the task's two containers in turn, and waits for the target group's health check. */
export async function startTask(stack: Stack, options: TaskOptions): Promise<Task> {
  const { template, container, download } = readGatewayTask(stack);
  const root = scratchFolder();
  const ports = new Map<number, number>();
  for (const { ContainerPort } of container.PortMappings)
    ports.set(ContainerPort, await findFreePort());
  for (const { ContainerPath } of container.MountPoints) mkdirSync(join(root, ContainerPath));
  const toLocal = (text: string) =>
    text
      .replaceAll(/(?<=^|[ =])\/(app|tmp)\b/g, (path) => join(root, path))
      .replace("0.0.0.0", "127.0.0.1")
      .replace(/(?<=[:=])\d+$/, (port) => String(ports.get(Number(port)) ?? port));

  const copy = `#!/bin/sh\n[ "$1 $2" = "s3 cp" ] && cp "${options.assembly}/asset.\${3##*/}" "$4"\n`;
  writeFileSync(join(root, "aws"), copy, { mode: 0o755 });
  const [shell = "", ...script] = [...download.EntryPoint, ...toText(download.Command)].map(
    toLocal,
  );
  execFileSync(shell, script, { env: { PATH: `${root}${delimiter}${process.env.PATH}` } });

  const [, ...args] = [...container.EntryPoint, ...container.Command].map(toLocal);
  const secrets = container.Secrets.map(({ Name }: { Name: string }) => [Name, options.secret]);
  const child = spawn(process.execPath, args, {
    cwd: root,
    stdio: ["ignore", "pipe", "inherit"],
    env: {
      ...options.env,
      ...Object.fromEntries(secrets),
      TMPDIR: join(root, "tmp"),
      AWS_EC2_METADATA_DISABLED: "true",
    },
  });
  onTestFinished(() => void child.kill("SIGKILL"));
  const exited = once(child, "close");
  const log: Task["log"] = [];
  createInterface({ input: child.stdout }).on("line", (line) => log.push(JSON.parse(line)));

  const [group] = template.ofType("AWS::ElasticLoadBalancingV2::TargetGroup");
  const { HealthCheckPort, HealthCheckPath } = group?.properties ?? {};
  const healthUrl = `http://127.0.0.1:${ports.get(Number(HealthCheckPort))}${HealthCheckPath}`;
  async function readMetric(name: string): Promise<number> {
    const metrics = await (await fetch(healthUrl)).text();
    return Number(new RegExp(`^spanmq_gateway_${name}\\{.* (\\d+)$`, "m").exec(metrics)?.[1]);
  }
  const isUp = async () => child.exitCode !== null || (await readMetric("healthy").catch(() => 0));
  await vi.waitUntil(isUp, { timeout: 120_000, interval: 250 });
  if (child.exitCode !== null) throw new Error(`The task exited with ${child.exitCode}.`);
  return { child, exited, ports, log, readMetric };
}

/** The asset's URL is an `Fn::Sub` of the bucket's name. */
function toText(command: (string | { "Fn::Sub": string })[]): string[] {
  return command.map((part) => (typeof part === "string" ? part : part["Fn::Sub"]));
}

/**
 * Ends TLS on each listener, and passes connections to `targets` in turn. As on AWS, a listener
 * accepts a client before it tries a target. Returns the local port for each listener's port.
 */
export async function startBalancer(
  stack: Stack,
  identity: { cert: string; key: string },
  targets: readonly Task[],
): Promise<Map<number, number>> {
  const { template } = readGatewayTask(stack);
  const ports = new Map<number, number>();
  const sockets = new Set<Socket>();
  let turn = 0;
  for (const { properties } of template.ofType("AWS::ElasticLoadBalancingV2::Listener")) {
    const group = template.resources.find(
      ({ logicalId }) => logicalId === properties.DefaultActions[0].TargetGroupArn,
    );
    const server = createServer({ ...identity, allowHalfOpen: true }, (client) => {
      sockets.add(client.on("error", () => {}));
      const port = targets[turn++ % targets.length]?.ports.get(group?.properties.Port);
      if (port === undefined) return void client.destroy();
      const target = connect({ host: "127.0.0.1", port, allowHalfOpen: true, noDelay: true });
      target.on("error", () => client.destroy());
      client.setNoDelay().on("close", () => target.end());
      client.pipe(target).pipe(client);
    });
    await once(server.listen(0, "127.0.0.1"), "listening");
    onTestFinished(() => void server.close());
    ports.set(properties.Port, (server.address() as AddressInfo).port);
  }
  onTestFinished(() => {
    for (const socket of sockets) socket.destroy();
  });
  return ports;
}
