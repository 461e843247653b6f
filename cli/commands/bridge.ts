import type { Command } from "commander";

/** Adds the `bridge` group of commands. */
export function addBridgeCommand(program: Command): void {
  program.command("bridge").description("run and manage JMS bridges");
}
