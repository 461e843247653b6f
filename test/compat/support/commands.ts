import { createRequire } from "node:module";
import { join } from "node:path";
import type { Argument, Command, Option } from "commander";
import { importFrom } from "./checkout.ts";
import { addToSurface, type Surface } from "./surface.ts";

/** Describes the arguments and flags of each command, by every name that it can be called with. */
export async function readCommands(checkout: string): Promise<Record<string, Surface>> {
  const commands: Record<string, Surface> = {};
  function visit(parentName: string, command: Command): void {
    for (const name of [command.name(), ...command.aliases()]) {
      const fullName = `${parentName} ${name}`.trim();
      commands[fullName] = describeCommand(command);
      for (const child of command.commands) visit(fullName, child);
    }
  }
  visit("", await captureProgram(checkout));
  return commands;
}

/** Returns the program that `runCli` builds, without running it. */
async function captureProgram(checkout: string): Promise<Command> {
  const commander: typeof import("commander") = createRequire(join(checkout, "package.json"))(
    "commander",
  );
  const { runCli } = await importFrom(checkout, "cli/program.ts");
  const { prototype } = commander.Command;
  const { parseAsync } = prototype;
  let program: Command | undefined;
  prototype.parseAsync = async function capture() {
    program = this;
    return this;
  };
  await runCli([]).finally(() => {
    prototype.parseAsync = parseAsync;
  });
  if (!program) throw new Error("runCli did not call parseAsync.");
  return program;
}

function describeCommand({ options, registeredArguments }: Command): Surface {
  const surface: Surface = {};
  const requiredCount = registeredArguments.filter(({ required }) => required).length;
  for (let count = requiredCount; count <= registeredArguments.length; count += 1)
    addToSurface(surface, "arguments", String(count));
  for (const [index, argument] of registeredArguments.entries())
    for (const trait of listTraits(argument)) addToSurface(surface, `argument ${index}`, trait);
  for (const option of options) {
    const traits = [option.required ? "value" : "switch", ...listTraits(option)];
    if (!option.mandatory) traits.push("optional");
    if (option.envVar) traits.push(`env ${option.envVar}`);
    for (const trait of traits) addToSurface(surface, String(option.long ?? option.short), trait);
    if (option.short && option.long) addToSurface(surface, option.short, option.long);
  }
  return surface;
}

function listTraits({ argChoices = [], defaultValue, variadic }: Argument | Option): string[] {
  const traits = argChoices.map((choice) => `choice ${choice}`);
  if (defaultValue !== undefined) traits.push(`default ${JSON.stringify(defaultValue)}`);
  if (variadic) traits.push("variadic");
  return traits;
}
