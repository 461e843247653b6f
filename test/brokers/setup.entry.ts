import { buildProject, prepareGatewayClients, prepareJava } from "./support/java.ts";

/** Vitest's global setup. It runs once, before the test files start their JVMs. */
export function setup(): void {
  prepareJava();
  prepareGatewayClients();
  buildProject("stomp");
  buildProject("programs");
}
