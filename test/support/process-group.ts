import type { ChildProcess } from "node:child_process";

/** Kills a process that was spawned with `detached`, and the processes that it has started. */
export function killProcessGroup({ pid }: ChildProcess): void {
  try {
    if (pid) process.kill(-pid, "SIGKILL");
  } catch {
    // Every process of the group has exited.
  }
}
