import { onTestFinished } from "vitest";
import type { AdminClient } from "../../admin/api.ts";
import type { ConsoleSettings } from "../../cli/console/operations.ts";
import { startConsole } from "../../cli/console/server.ts";

/** Serves a console until the test ends, and returns its address. Its pages refresh hourly. */
export async function serve(
  admin: AdminClient,
  settings?: Partial<ConsoleSettings>,
): Promise<string> {
  const defaults = { port: 0, readOnly: false, local: false, refreshSeconds: 3_600 };
  const { url, stop } = await startConsole(admin, { ...defaults, ...settings });
  onTestFinished(stop);
  return url;
}
