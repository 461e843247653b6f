import { afterAll, afterEach, vi } from "vitest";
import type * as adminBroker from "../../../admin/brokers/broker.ts";
import type * as runningStack from "../../../local/running-stack.ts";
import { checkChildCalls, deleteChildLog } from "./children.ts";
import { takeDenials } from "./denials.ts";

// The emulators enforce no IAM policies. This setup file fails a test if AWS would have denied a
// call that it caused. The recorder is loaded only by test files that start a local network.
vi.mock("../../../local/running-stack.ts", async (importOriginal) => {
  const original = await importOriginal<typeof runningStack>();
  const { observeSdkCalls, observeStacks } = await import("./observer.ts");
  const { checkObservation } = await import("./recorder.ts");
  observeSdkCalls("application", checkObservation);
  const startObserved = observeStacks(original.startStack, checkObservation);
  const startStack: typeof startObserved = async (...args) => {
    // On a busy machine, Vite can take a minute to load these. Their first invocation would do
    // that while a client's timeout runs.
    await import("../../../functions/control.entry.ts");
    await import("../../../functions/dispatch.entry.ts");
    return startObserved(...args);
  };
  return { ...original, startStack };
});

// The admin API runs as an operator, unless the test gives it a session.
vi.mock("../../../admin/brokers/broker.ts", async (importOriginal) => {
  const original = await importOriginal<typeof adminBroker>();
  const openBroker: typeof original.openBroker = ({ env = process.env, ...options }) =>
    original.openBroker({ ...options, env: { AWS_SESSION_TOKEN: "operator", ...env } });
  return { ...original, openBroker };
});

afterEach(expectNoDenials);
afterAll(() => expectNoDenials().finally(deleteChildLog));

async function expectNoDenials(): Promise<void> {
  await checkChildCalls();
  const denials = takeDenials();
  if (denials.length > 0) throw new Error(`IAM would deny these calls:\n${denials.join("\n")}`);
}
