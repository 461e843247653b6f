// Runs the provider contract on the folder provider: node check.mjs
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { providerContract } from "spanmq/bridge";
import { createSource, createTarget } from "./folder.mjs";

const root = mkdtempSync(join(tmpdir(), "folder-provider-"));
after(() => rmSync(root, { recursive: true }));

function createQueue() {
  const path = mkdtempSync(join(root, "queue-"));
  return { source: createSource({ path }), target: createTarget({ path }) };
}

for (const { name, run } of providerContract(createQueue)) test(name, run);
