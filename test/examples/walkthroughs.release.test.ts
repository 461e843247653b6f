import { cpSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { createDirectory } from "../cli/run-cli.ts";
import { readCodeBlocks } from "../support/code-blocks.ts";
import { startExample } from "./start-example.ts";

test.for(["network", "bridge"])("the %s walk-through prints what its page shows", async (name) => {
  const page = `docs/guides/${name}-walkthrough.md`;
  const text = readFileSync(page, "utf8");
  const [, program = ""] = /^```sh\nnode (.+)$/m.exec(text) ?? [];
  const outputs = [...text.matchAll(/^```text\n(.*?)^```/gms)].map(([, output]) => output);
  const files = readCodeBlocks(page);
  expect([...files.keys()]).toEqual([program]);
  const checkout = createDirectory(Object.fromEntries(files));
  cpSync("examples/walkthrough", join(checkout, "examples/walkthrough"), { recursive: true });

  const { exitCode, output } = startExample(join(checkout, program), checkout, {}, "operator");

  expect({ code: await exitCode, output: output() }).toEqual({
    code: 0,
    output: outputs.join(""),
  });
});
