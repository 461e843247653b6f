import { afterAll, afterEach, vi } from "vitest";
import type * as runningStack from "../../../local/running-stack.ts";
import { takeDenials } from "./denials.ts";

// The emulators enforce no IAM policies. This setup file fails a test if AWS would have denied a
// call that it caused. The recorder is loaded only by test files that start a local network.
vi.mock("../../../local/running-stack.ts", async (importOriginal) => {
  const original = await importOriginal<typeof runningStack>();
  const { recordStacks } = await import("./recorder.ts");
  return { ...original, startStack: recordStacks(original.startStack) };
});

afterEach(expectNoDenials);
afterAll(expectNoDenials);

function expectNoDenials(): void {
  const denials = takeDenials();
  if (denials.length > 0) throw new Error(`IAM would deny these calls:\n${denials.join("\n")}`);
}
