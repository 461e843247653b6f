import { applyPatch, type Fault } from "./fault.ts";
import { runScript } from "./run-script.ts";

/**
 * Returns the compiler's errors for each fault that has any. A type check costs more than most
 * tests, so faults in different files share one. If it fails, each of them is checked alone.
 */
export async function findTypeErrors(
  faults: readonly Fault[],
  sources: string,
): Promise<ReadonlyMap<Fault, string>> {
  const errorsByFault = new Map<Fault, string>();
  for (const group of groupWithoutSharedFiles(faults)) {
    const groupErrors = await checkTypes(group, sources);
    if (groupErrors === undefined) continue;
    for (const fault of group) {
      const errors = group.length === 1 ? groupErrors : await checkTypes([fault], sources);
      if (errors !== undefined) errorsByFault.set(fault, errors);
    }
  }
  return errorsByFault;
}

function groupWithoutSharedFiles(faults: readonly Fault[]): readonly Fault[][] {
  const groups: Fault[][] = [];
  for (const fault of faults) {
    const sharesFile = ({ changedFiles }: Fault): boolean =>
      changedFiles.some((file) => fault.changedFiles.includes(file));
    const group = groups.find((members) => !members.some(sharesFile));
    if (group) group.push(fault);
    else groups.push([fault]);
  }
  return groups;
}

/** Returns the compiler's errors, if any. Patches change only shipped source, so it skips tests. */
async function checkTypes(faults: readonly Fault[], sources: string): Promise<string | undefined> {
  const applied: Fault[] = [];
  for (const fault of faults) {
    try {
      await applyPatch(fault, sources);
      applied.push(fault);
    } catch {
      // `runFaults` reports the patch when it fails to apply it for the test.
    }
  }
  const tsc = "node_modules/typescript/bin/tsc";
  const { failed, stdout } = await runScript(sources, tsc, "-p", "tsconfig.build.json");
  for (const fault of applied) await applyPatch(fault, sources, "--reverse");
  return failed ? stdout : undefined;
}
