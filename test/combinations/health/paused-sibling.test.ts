import { expect, test } from "vitest";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { prepareNetwork, startEnforcedAccount } from "../enforced-account.ts";
import { regions } from "../network.ts";

const destination = "topic://news";
const consumers = ["paused", "stuck"].map((subscriptionName) => ({
  destination,
  clientID: "app",
  subscriptionName,
}));
const network = prepareNetwork({
  deployment: { alarmAfterSeconds: 60 },
  brokers: { us: { region: regions.us, consumers } },
});

test("the pause of one subscription does not hide that another makes no progress", async () => {
  const { grant } = await startEnforcedAccount(network);
  const admin = await grant("operator", { operate: true }).connectAdmin();
  const client = await grant("app", { send: [destination] }).connect();
  await admin.pauseQueue({ destination, subscription: "app:paused" });
  await client.publish(destination, "m");
  await sleep(5 * 60_000);
  const { problems } = await admin.status();
  const stuck = problems.map(({ message }) => message).filter((text) => /finished none/.test(text));
  expect(stuck).toEqual([expect.stringContaining("app:stuck")]);
});
