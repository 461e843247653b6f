import { expect, it } from "vitest";
import { divideBookmark } from "../../../core/broker/standby/jobs/bookmarks.ts";
import type { DestinationKey } from "../../../core/destination/destination.ts";
import type { ScanPosition } from "../../../core/standby/jobs.ts";

const [a, b, c] = ["topic://a", "topic://b", "topic://c"] as [
  DestinationKey,
  DestinationKey,
  DestinationKey,
];
const cursor = { page: 7, offset: 3 };

function divide(stored: ScanPosition, topics = [a, b, c]) {
  const pass = { position: stored };
  const write = (position: ScanPosition) => void Object.assign(pass, { position });
  return { pass, find: divideBookmark({ read: () => pass.position, write }, topics) };
}

it("continues from the position that 0.13 has stored", () => {
  const { find } = divide({ topic: b, cursor }, [b, c]);

  expect([find(b)?.read(), find(c)?.read()]).toEqual([{ cursor }, {}]);
});

it("stores no later positions while the topics finish in their order", () => {
  const { pass, find } = divide({});

  find(a)?.write({});
  find(b)?.write({ cursor });

  expect(pass.position).toEqual({ topic: b, cursor });
});

it("keeps the later topics' positions for the next step", () => {
  const { pass, find } = divide({});
  find(b)?.write({});
  find(c)?.write({ cursor });
  expect(pass.position).toEqual({ topic: a, ahead: { [b]: "finished", [c]: cursor } });

  const next = divide(pass.position);
  expect([a, b, c].map((topic) => next.find(topic)?.read())).toEqual([{}, undefined, { cursor }]);
  next.find(a)?.write({});
  expect(next.pass.position).toEqual({ topic: c, cursor });
  next.find(c)?.write({});
  expect(next.pass.position).toEqual({});
});

it("does not give a topic the cursor of one that has lost its subscriptions", () => {
  expect(divide({ topic: a, cursor }, [b]).find(b)?.read()).toEqual({});
});
