import type { Command } from "commander";
import { addBridgeManagementCommands } from "./bridge-manage.ts";
import { addBridgeRunCommand } from "./bridge-run.ts";

/** Adds the `bridge` group of commands. */
export function addBridgeCommand(program: Command): void {
  const bridge = program.command("bridge").description("run and manage JMS bridges");
  addBridgeManagementCommands(bridge);
  addBridgeRunCommand(bridge);
}
