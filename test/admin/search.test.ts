import { describe, expect, test } from "vitest";
import { explainLiveFlow, explainLiveFlows } from "../../admin/why/why.ts";
import { searchDeadLetters } from "../../cli/admin/dlq-search.ts";
import { viewRows } from "../../core/broker/state/rows.ts";
import { createFakeBroker, region, toNetwork } from "./fake-broker.ts";

const input = {
  network: "n",
  brokers: { a: { region, queues: ["orders"] }, b: { region, queues: ["orders"] } },
  links: ["a <-> b"],
};

/** Each broker counts one message in every queue. Broker b has the given trouble. */
function createNetwork(trouble: "cannot be opened" | "fails to receive" | "has a stale count") {
  const brokers = ["a", "b"].map((id) => {
    const waiting = id === "a" ? [{ MessageId: "m", ReceiptHandle: "m", Body: "m" }] : [];
    return createFakeBroker(input, id, (request: object) => {
      if (!("WaitTimeSeconds" in request))
        return { Attributes: { ApproximateNumberOfMessages: 1 } };
      if (id === "b" && trouble === "fails to receive") throw new Error("denied");
      return { Messages: waiting.splice(0) };
    });
  });
  for (const { stateStore } of brokers)
    void viewRows(stateStore).write("queue://orders", { candidates: [] } as never, undefined);
  const network = toNetwork(brokers);
  const open = (id: string) =>
    id === "b" && trouble === "cannot be opened"
      ? Promise.reject(new Error("denied"))
      : network.open(id);
  return { ...network, open };
}

describe.for(["cannot be opened", "fails to receive"] as const)("if a broker %s", (trouble) => {
  const unreachable = [{ broker: "b", region, error: expect.stringContaining("denied") }];

  test("a search lists it, and the other's dead letters", async () => {
    expect(await searchDeadLetters(createNetwork(trouble), undefined, {})).toMatchObject({
      items: [{ broker: "a", letters: [{ id: "m" }] }],
      unreachable,
    });
  });

  test("why lists it, and explains the other's message", async () => {
    const request = { destination: "orders", peek: true };
    expect(await explainLiveFlows(createNetwork(trouble), request)).toMatchObject({
      items: [{ from: "a" }],
      unreachable,
    });
  });
});

test("a search does not call a queue unknown that an unreachable broker may have", async () => {
  const search = searchDeadLetters(createNetwork("cannot be opened"), undefined, { queue: "x" });
  expect(await search).toMatchObject({ items: [], unreachable: [{ broker: "b" }] });
});

test("why passes over a broker whose counted message is gone", async () => {
  const request = { destination: "orders", peek: true };
  expect(await explainLiveFlows(createNetwork("has a stale count"), request)).toMatchObject({
    items: [{ from: "a" }],
    unreachable: [],
  });
});

test("why points to another broker's backlog only if it does not explain that broker", async () => {
  const network = createNetwork("has a stale count");
  const one = await explainLiveFlow(network, { destination: "orders", from: "a" });
  expect(one.summary).toContain("so ask from b too");
  const { items } = await explainLiveFlows(network, { destination: "orders" });
  expect(items.map(({ summary }) => summary)).toEqual([
    expect.stringMatching(/The queue at a holds 1\.$/),
    expect.stringMatching(/The queue at b holds 1\.$/),
  ]);
});

test("why suggests another broker if no message waits at the given one", async () => {
  const request = { destination: "orders", from: "b", peek: true };
  await expect(explainLiveFlow(createNetwork("has a stale count"), request)).rejects.toThrow(
    "--from",
  );
});
