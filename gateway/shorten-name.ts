import { sha256 } from "../aws/crypto/keys.ts";
import { maxDurableIdLength } from "../core/destination/durable-queue.ts";

const digestLength = 12;

/** Fits a name into a client id or a subscription name, and keeps different names apart. */
export function shortenName(name: string): string {
  if (name.length <= maxDurableIdLength) return name;
  // Half of an emoji is not valid in a table key.
  const start = name
    .slice(0, maxDurableIdLength - digestLength - 1)
    .replace(/[\ud800-\udbff]$/, "");
  return `${start}-${sha256(name).slice(0, digestLength)}`;
}
