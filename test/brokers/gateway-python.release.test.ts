import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, onTestFinished, test } from "vitest";
import { installPythonTool } from "../support/e2e/install.ts";
import { connectTo, startTwoRegions } from "./support/two-regions.ts";

test("Python's Qpid Proton sends, receives and gets a reply", { timeout: 600_000 }, async () => {
  // pip compiles the package.
  const python = await installPythonTool("python-qpid-proton", "0.40.0", "python3");
  const network = await startTwoRegions({ gateway: true });
  onTestFinished(() => network.stop());
  const client = await connectTo(network, "eu");
  onTestFinished(() => client.close());
  await client.consume("prices", async (request) => {
    await client.reply(request, { ...request.json<object>(), price: 3 });
  });

  const { us = "", eu = "" } = network.gatewayUrls;
  const script = join(import.meta.dirname, "python/client.py");
  const { stdout } = await promisify(execFile)(python, [script, us, eu]);

  const { sent, received, ...request } = JSON.parse(stdout);
  expect(received).toEqual(sent);
  expect(request).toEqual({ reply: '{"item":"tea","price":3}', isCorrelated: true });
});
