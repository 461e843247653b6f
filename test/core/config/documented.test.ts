import { readFile } from "node:fs/promises";
import { parse } from "jsonc-parser";
import { expect, test } from "vitest";
import * as z from "zod";
import { networkJsonSchema } from "../../../core/config/json-schema.ts";
import { ignoredBrokerKeys, ignoredKeys } from "../../../core/config/schema/ignored-keys.ts";
import { networkSchema } from "../../../core/config/schema/network.ts";
import { configurationPage, updateKeyTables } from "../../../scripts/key-tables.ts";
import { parseValidNetwork } from "./parse.ts";

const page = await readFile(configurationPage, "utf8");
const chapters = page.split(/^## /m);

/** Returns the keys of a JSON Schema at every depth, each with its own schema. */
function listKeys(schema: unknown): [string, { description?: string }][] {
  if (typeof schema !== "object" || schema === null) return [];
  const { properties = {} } = schema as { properties?: Record<string, object> };
  return [...Object.entries(properties), ...Object.values(schema).flatMap(listKeys)];
}

test("docs/reference/configuration.md has the tables that `npm run schema` writes", () => {
  expect(page).toBe(updateKeyTables(page));
});

test("every key has a description, and a row unless it is ignored", () => {
  const keys = listKeys(networkJsonSchema());
  const rows = [...page.matchAll(/^\| `(?:\w+\.)*(\S+)` \|/gm)].map(([, key]) => key);
  const listed = [...rows, ...Object.keys({ ...ignoredKeys, ...ignoredBrokerKeys })];
  expect(keys.length).toBeGreaterThan(200);
  expect(keys.filter(([, { description }]) => !description)).toEqual([]);
  expect(keys.filter(([key]) => !listed.includes(key))).toEqual([]);
});

test.for([
  ["Broker", "`region` | Required"],
  ["Broker", "`catchUpRate` | `2500`"],
  ["Deployment", '`logLevel` | `"warn"`'],
  ["Destination policy", "`replayWhenNoConsumers` | `true`"],
  ["Redelivery policy", "`maximumRedeliveries` | `6`"],
  ["Shared dead-letter strategy", "`processNonPersistent` | `true`"],
  ["Individual dead-letter strategy", "`processNonPersistent` | `true`"],
])("the section %s has the default: %s", ([title, cells]) => {
  expect(chapters.find((text) => text.startsWith(`${title}\n`))).toContain(`| ${cells} |`);
});

test("the keys of a new nested object get rows", () => {
  const quota = z.object({ max: z.int().default(3).describe("The most.") }).describe("A quota.");
  const updated = updateKeyTables(page, networkSchema.extend({ quota }));
  expect(updated).toContain("| `quota.max` | `3` | The most. |");
});

test.for([
  [z.int(), "The key max has no description"],
  [z.int().default(3).describe("The most. Default: `4`."), "The default of max is `3`"],
] as const)("`npm run schema` refuses a faulty description: %#", ([max, error]) => {
  expect(() => updateKeyTables(page, networkSchema.extend({ max }))).toThrow(error);
});

test("`npm run schema` refuses a page that lacks a table", () => {
  expect(() => updateKeyTables(page.replace("<!-- keys: standby -->", ""))).toThrow('"standby"');
});

test("the first example in docs/reference/configuration.md loads without warnings", () => {
  const [, example = ""] = /```jsonc\n(.*?)```/s.exec(chapters[0] ?? "") ?? [];
  expect(parseValidNetwork(parse(example)).warnings).toEqual([]);
});

test("docs/reference/configuration.md lists every ignored key", () => {
  const chapter = chapters.find((text) => text.startsWith("Ignored keys\n"));
  for (const key of Object.keys({ ...ignoredKeys, ...ignoredBrokerKeys }))
    expect(chapter).toContain(`\`${key}\``);
});
