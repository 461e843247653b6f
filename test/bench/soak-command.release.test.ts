import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { expect, test } from "vitest";

test("npm run soak delivers every message to handlers that fail", async () => {
  const args = ["bench/soak.entry.ts", "--messages", "100"];
  const { stdout } = await promisify(execFile)(process.execPath, args);
  expect(stdout).toContain("100 sent, 100 handled");
  expect(stdout).toContain("12 threw, 12 returned { later }");
  expect(stdout).toMatch(/^Memory: .* ratio \d\.\d+ \(not checked/m);
}, 240_000);
