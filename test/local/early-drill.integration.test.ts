import { expect, onTestFinished, test, vi } from "vitest";
import { connectAdmin } from "../../admin/index.ts";
import { connect } from "../../client/index.ts";
import { startNetwork } from "../../local/network.ts";

test("notices an outage that starts before the first tick", { timeout: 120_000 }, async () => {
  const region = "us-east-1";
  const network = await startNetwork({ network: "early", brokers: { us: { region } } });
  onTestFinished(async () => {
    vi.useRealTimers();
    await network.stop();
  });
  network.fail("us", { service: "lambda" });
  const options = { network: "early", broker: "us", env: network.environmentFor(region) };
  const connection = await connect(options);
  await connection.send("queue://orders", "waiting");
  await connection.close();

  vi.useFakeTimers({ now: Date.now() + 240_000, toFake: ["Date"] });
  const { brokers } = await (await connectAdmin(options)).status();
  expect(brokers).toMatchObject([{ catchingUp: true }]);
});
