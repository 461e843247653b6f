import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import { expect, onTestFinished, test, vi } from "vitest";
import { createProject } from "./support/temporary-project.ts";

test.for([
  ["ignores SIGTERM and waits for its child, as npm does", "trap '' TERM; node child.cjs; true"],
  ["has exited, while its child keeps the output open", "node child.cjs &"],
] as const)("the time limit ends a command that %s", async ([, script]) => {
  const server = createServer().listen(0, "127.0.0.1");
  onTestFinished(() => void server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const project = createProject({
    "install.sh": `echo unpacking; ${script}`,
    "child.cjs": `process.on("SIGTERM", () => {}); require("node:net").connect(${port}, "127.0.0.1");`,
  });
  vi.useFakeTimers({ toFake: ["setTimeout", "clearTimeout"] });
  onTestFinished(() => void vi.useRealTimers());

  const result = project.run(["sh", "install.sh"]);
  const [connection] = await once(server, "connection");
  onTestFinished(() => void connection.destroy());
  const childEnded = once(connection, "close");
  vi.runAllTimers();

  await expect(result).rejects.toThrow("sh install.sh timed out after 550 s\nunpacking");
  await childEnded;
});
