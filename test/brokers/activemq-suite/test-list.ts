import { readFileSync } from "node:fs";
import { join } from "node:path";

/**
 * Names the tests of ActiveMQ 6.3.1 that use only the JMS client, and that pass on ActiveMQ itself
 * through this runner. Each name is relative to the package `org.apache.activemq`.
 */
export const testListFile = join(import.meta.dirname, "tests.txt");

export function readTestNames(): string[] {
  return readFileSync(testListFile, "utf8").trim().split("\n");
}
