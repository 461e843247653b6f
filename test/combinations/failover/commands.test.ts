import { expect, test } from "vitest";
import { createFailoverHandler } from "../../../admin/failover/handler.ts";
import { toFunctionArn } from "../../../local/resources/lambda.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { regions } from "../network.ts";
import { pair, startNetwork } from "./network.ts";

// The end waits about two minutes for the old primary, and then moves a home.
test.for([10, 100, 150])("a promotion %d seconds into an end wins", async (seconds, { skip }) => {
  keepInCiIf(seconds !== 100, skip);
  const { aws, admin } = await startNetwork();
  aws.fail(regions.us, "error");
  await admin.promote(pair);
  aws.restore(regions.us);

  const ending = admin.endPromotion(pair).catch((error: Error) => error.message);
  await sleep(seconds * 1_000);
  const { warning } = await admin.promote(pair);

  expect(warning).toBeUndefined();
  expect(await ending).toContain("a later decision between us and eu replaced this one");
  await sleep(5 * minuteMs);
  expect((await admin.status()).standbys[1]?.promotion).toMatchObject(pair);
});

async function startFunction() {
  const { aws, admin, us } = await startNetwork();
  const brokers = Object.entries(regions).map(([broker, region]) => ({ broker, region }));
  const settings = { network: "shop", ...pair, brokers, isLocal: true };
  const env = { ...aws.environmentFor(regions.eu), SPANMQ_FAILOVER: JSON.stringify(settings) };
  const handler = createFailoverHandler(env, async () => true);
  const invoke = (event: object) => handler(event, { getRemainingTimeInMillis: () => 900_000 });
  return { aws, admin, us, invoke };
}

// For up to a minute after its return, the primary's table answers but shows no recent work.
test.for([1, 70])(
  "the function's promotion %d seconds into a command's end wins",
  async (seconds) => {
    const { aws, admin, invoke } = await startFunction();
    aws.fail(regions.us, "error");
    await admin.promote(pair);
    await sleep(2 * minuteMs);
    aws.restore(regions.us);

    const ending = admin.endPromotion(pair).catch((error: Error) => error.message);
    await sleep(seconds * 1_000);
    expect(await invoke({ action: "promote" })).toMatchObject({ state: "promoted" });

    expect(await ending).toContain("a later decision between us and eu replaced this one");
    await sleep(2 * minuteMs);
    expect((await admin.status()).standbys[1]?.promotion).toMatchObject(pair);
  },
);

test("the function starts a new job if a command's end has stopped the running one", async () => {
  const { aws, admin, invoke } = await startFunction();
  const command = admin.promote(pair);
  await sleep(80_000);
  // A home has moved, so the end stops only a job that is failing.
  aws.failService(regions.eu, "s3", "error");
  await sleep(30_000);
  const ending = admin.endPromotion(pair).catch((error: Error) => error.message);
  await sleep(5_000);
  aws.restore(regions.eu);

  const result = await invoke({ action: "promote" });

  expect((await command).warning).toContain("stopped the recovery");
  expect(await ending).toContain("a later decision between us and eu replaced this one");
  expect(result).toMatchObject({ state: "promoted" });
  expect(JSON.stringify(result)).not.toContain("stopped the recovery");
});

test("the function starts a new job if a command's end has cancelled the running one", async () => {
  const { aws, admin, invoke } = await startFunction();
  aws.fail(regions.us, "error");
  const command = admin.promote(pair).catch((error: Error) => error.message);
  await sleep(50_000);
  aws.throttledFunctions.add(toFunctionArn("spanmq-shop-eu-control", regions.eu));
  await sleep(25_000);
  const ending = admin.endPromotion(pair).catch(() => {});
  await sleep(5_000);

  const promoting = invoke({ action: "promote" });
  await sleep(5_000);
  aws.throttledFunctions.clear();

  expect(await promoting).toMatchObject({ state: "promoted" });
  expect(await command).toContain("cancelled");
  await ending;
  aws.restore(regions.us);
  await sleep(2 * minuteMs);
  expect((await admin.status()).standbys[1]?.promotion).toMatchObject(pair);
});

test("the function has no warning about --since when it joins a command's job", async () => {
  const { aws, admin, us, invoke } = await startFunction();
  await us.send("orders", "without a receipt");
  await sleep(3 * minuteMs);
  aws.fail(regions.us, "error");
  const command = admin.promote({ ...pair, all: true });
  await sleep(5_000);

  const [result] = await Promise.all([invoke({ action: "promote" }), command]);

  expect(result).toMatchObject({ state: "promoted", recovered: 1 });
  expect(JSON.stringify(result)).not.toContain("--since");
});

test("the function refuses a copied option, and names the keys that it ignores", async () => {
  const { admin, invoke } = await startFunction();

  await expect(invoke({ action: "promote", end: true })).rejects.toThrow('option "end"');
  expect((await admin.status()).failovers ?? []).toEqual([]);

  expect(await invoke({ action: "end", ...pair, ticket: 7 })).toEqual({
    state: "standby",
    mode: "manual",
    warnings: ['ignored the key "ticket" of the event'],
  });
});
