import { expect, test } from "vitest";
import { eventually } from "../../support/eventually.ts";
import {
  collect,
  ledger,
  orders,
  sendOrders,
  sortByGroup,
  sortByNumber,
  startShop,
} from "./shop.ts";

test("recovers a lost region's backlog, takes the region back and replays", async () => {
  const startedAt = Date.now();
  const { network, admin, connectTo, waitForCopies } = await startShop();
  const [us, eu] = await Promise.all([connectTo("us"), connectTo("eu")]);
  const send = (first: number, last: number) =>
    Promise.all([sendOrders(us, orders, first, last), sendOrders(us, ledger, first, last)]);

  // A consumer in us handles the first six messages of each queue. Ten more wait.
  const inUs = await Promise.all([collect(us, orders), collect(us, ledger)]);
  const [consumedOrders] = await send(1, 6);
  await eventually(() => inUs.map(({ messages }) => messages.length)).toEqual([6, 6]);
  await Promise.all(inUs.map(({ close }) => close()));
  const [waitingOrders, waitingEntries] = await send(7, 16);
  await waitForCopies("us", 20);

  // us accepts two more of each, and fails before dispatch has copied them.
  network.fail("us", { service: "lambda" });
  const [lateOrders, lateEntries] = await send(17, 18);
  network.fail("us");

  expect(await admin.promote({ from: "us", to: "eu" })).toMatchObject({ total: 20, sent: 20 });
  const [ordersInEu, entriesInEu] = await Promise.all([collect(eu, orders), collect(eu, ledger)]);
  await eventually(() => sortByNumber(ordersInEu.messages)).toMatchObject(waitingOrders);
  await eventually(() => sortByGroup(entriesInEu.messages)).toMatchObject(
    sortByGroup(waitingEntries),
  );
  expect(ordersInEu.messages.map(({ recovery }) => recovery)).toEqual(Array(10).fill("promoted"));

  // us returns. Only the messages that it alone had arrive.
  network.restore("us");
  const late = (sent: object) => ({ ...sent, recovery: "late" });
  await eventually(() => sortByNumber(ordersInEu.messages.slice(10))).toMatchObject(
    lateOrders.map(late),
  );
  await eventually(() => sortByNumber(entriesInEu.messages.slice(10))).toMatchObject(
    lateEntries.map(late),
  );
  for (const destination of [orders, ledger])
    await eventually(() => admin.getDepth({ broker: "us", destination })).toMatchObject({
      waiting: 0,
      inFlight: 0,
    });
  await Promise.all([ordersInEu.close(), entriesInEu.close()]);

  // The failback moves the messages that wait in eu. It is refused until us's confirmation is there.
  const failback = { from: "eu", to: "us", planned: true };
  await eventually(() => admin.promote({ ...failback, dryRun: true })).toMatchObject({ total: 0 });
  const [movedOrders, movedEntries] = await Promise.all([
    sendOrders(eu, orders, 19, 22),
    sendOrders(eu, ledger, 19, 22),
  ]);
  await admin.promote(failback);
  const [ordersInUs, entriesInUs] = await Promise.all([collect(us, orders), collect(us, ledger)]);
  await eventually(() => sortByNumber(ordersInUs.messages)).toMatchObject(movedOrders);
  await eventually(() => sortByGroup(entriesInUs.messages)).toMatchObject(
    sortByGroup(movedEntries),
  );

  // A replay delivers consumed messages again.
  const replay = { destination: orders, from: "us", since: startedAt, selector: "number <= 3" };
  expect(await admin.replay(replay)).toMatchObject({ total: 3, sent: 3 });
  await eventually(() => sortByNumber(ordersInUs.messages.slice(4))).toMatchObject(
    consumedOrders.slice(0, 3).map((sent) => ({ ...sent, recovery: "replayed" })),
  );
  const consumers = [ordersInEu, entriesInEu, ordersInUs, entriesInUs];
  expect(consumers.map(({ messages }) => messages.length)).toEqual([12, 12, 7, 4]);
});
