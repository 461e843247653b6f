import { expect, test } from "vitest";
import { shortenName } from "../../gateway/shorten-name.ts";

test("keeps a name of 100 characters", () => {
  expect(shortenName("a".repeat(100))).toBe("a".repeat(100));
});

test("gives a longer name the stored form that its subscriptions depend on", () => {
  expect(shortenName("a".repeat(101))).toBe(`${"a".repeat(87)}-9d0793397991`);
});

test("keeps names apart that differ only in the excess, and splits no emoji", () => {
  const names = ["a", "b"].map((end) => shortenName("😀".repeat(60) + end));
  expect(new Set(names).size).toBe(2);
  for (const name of names) expect(name).toMatch(/^(?:😀){43}-[0-9a-f]{12}$/u);
});
