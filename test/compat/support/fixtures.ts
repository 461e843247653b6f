import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";

/** A value whose JSON is at most this long is written on one line. */
const maxInlineLength = 800;

export function readFixture<Content>(commit: string, name: string): Content {
  return JSON.parse(readFileSync(fixturePath(commit, name), "utf8"));
}

export function writeFixture(commit: string, name: string, content: unknown): void {
  const path = fixturePath(commit, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, `${formatJson(JSON.parse(JSON.stringify(content)), "")}\n`);
}

function fixturePath(commit: string, name: string): string {
  return join(import.meta.dirname, "../fixtures", commit, `${name}.json`);
}

function formatJson(value: unknown, indent: string): string {
  const inline = JSON.stringify(value);
  if (inline.length <= maxInlineLength || typeof value !== "object" || !value) return inline;
  const isArray = Array.isArray(value);
  const lines = Object.entries(value).map(([key, item]) => {
    const label = isArray ? "" : `${JSON.stringify(key)}: `;
    return `${indent} ${label}${formatJson(item, `${indent} `)}`;
  });
  const [open, close] = isArray ? "[]" : "{}";
  return `${open}\n${lines.join(",\n")}\n${indent}${close}`;
}
