// The standby's list of subscriptions, written in turn by this code and by 0.13.

import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import type { DestinationKey } from "../../core/destination/destination.ts";
import { type KnownSubscriptions, mergeListing } from "../../core/standby/subscriptions.ts";
import { dayMs, minuteMs } from "../support/durations.ts";
import { useRelease } from "./support/use-release.ts";

const previous = useRelease("0.13");
const startAt = 100 * dayMs;
const dateFrom = (minute: number) => startAt + minute * minuteMs - 65_000;
const day = (days: number) => (days * dayMs) / minuteMs;

/** Each letter of `names` is a declared subscription. */
type Step = readonly [release: "0.13" | "now", minute: number, names: string, total?: number];

async function store(steps: readonly Step[]): Promise<KnownSubscriptions> {
  const released = await import(
    pathToFileURL(join(previous, "core/standby/subscriptions.ts")).href
  );
  let known: KnownSubscriptions = { completeAt: 0, items: [] };
  for (const [release, minute, names, total = names.length] of steps) {
    const items = [...names].map((subscriptionName) => ({
      durable: { clientID: "app", subscriptionName },
      destination: "topic://prices" as DestinationKey,
      madeAt: 0,
      isDeclared: true,
    }));
    const merge = release === "now" ? mergeListing : released.mergeListing;
    known = JSON.parse(JSON.stringify(merge(known, { total, items }, startAt + minute * minuteMs)));
  }
  return known;
}

// biome-ignore format: one case in each line
test.each<[string, Step[], number[]]>([
  ["one that 0.13 listed keeps its 0, and a later one gets a date",
    [["0.13", 0, "a"], ["now", 1, "a"], ["now", day(16), "a"], ["now", day(16) + 1, "ab"]], [0, dateFrom(day(16))]],
  ["one that only 0.13 listed before its removal keeps its 0",
    [["0.13", 0, "a"], ["now", 1, ""], ["now", 70, ""], ["now", 71, "a"]], [0]],
  ["a removal that is undone just after the upgrade leaves its age unknown",
    [["0.13", 0, "a"], ["0.13", 5, ""], ["now", 6, ""], ["now", 8, "a"]], [0]],
  ["so does one that is undone while the copies from before the upgrade last",
    [["0.13", 0, "a"], ["0.13", 5, ""], ["now", 6, ""], ["now", day(14), ""], ["now", day(14) + 1, "a"]], [0]],
  ["a rollback and a second upgrade leave its age unknown",
    [["now", 0, ""], ["now", 1, "a"], ["0.13", 2, "ab"], ["now", 70, "ab"]], [0, 0]],
  ["so does a rollback during which it was missing",
    [["now", 0, "a"], ["now", 70, ""], ["0.13", 71, ""], ["now", 72, ""], ["now", 73, "a"]], [0]],
  ["so does a rollback that saw a part of a list",
    [["now", 0, ""], ["now", 1, "a"], ["0.13", 2, "a", 2], ["now", 3, "a"]], [0]],
])("the date of a declared subscription: %s", async (_, steps, dates) => {
  expect((await store(steps)).items.map(({ madeAt }) => madeAt)).toEqual(dates);
});

test("stores a date in the item, and under the name of the queue", async () => {
  const dates = { madeAt: dateFrom(0), listedAt: startAt + minuteMs };
  const known = await store([
    ["now", 0, ""],
    ["now", 1, "a"],
  ]);
  expect(known).toMatchObject({ items: [dates], datedSince: 0 });
  expect(known.dates).toEqual({ "durable.app.a.prices": dates });
});
