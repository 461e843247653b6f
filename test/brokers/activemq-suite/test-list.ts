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

/** These tests wait for the control function to move messages after a consumer opens or closes. */
const waitsForControl = /ExclusiveConsumerTest|QueueSelectorTest/;

/**
 * Returns the tests for each broker. The tests that wait for control get their own broker. On the
 * emulators, maintaining the other tests' destinations can delay control past a receive's timeout.
 */
export function groupByBroker(names: readonly string[]): string[][] {
  return [
    names.filter((name) => waitsForControl.test(name)),
    names.filter((name) => !waitsForControl.test(name)),
  ].filter((group) => group.length > 0);
}
