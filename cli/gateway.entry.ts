// The program that `GatewayService` deploys: `spanmq` with only its gateway command.

import { Command } from "commander";
import { addGatewayCommand } from "./servers/gateway.ts";
import { runProgram } from "./terminal/run-program.ts";

const program = new Command("spanmq").exitOverride();
addGatewayCommand(program);
process.exitCode = await runProgram(program, process.argv.slice(2));
