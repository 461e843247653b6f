// A bridge provider that uses a folder as a queue, with one file per message.
// Only one bridge may read a folder at a time.
import { randomUUID } from "node:crypto";
import { mkdir, readdir, readFile, rename, rm, writeFile } from "node:fs/promises";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { deserialize, serialize } from "node:v8";
import { createMessageFilter } from "spanmq/bridge";

/** @returns {import("spanmq/bridge").TargetProvider} */
export function createTarget({ path }) {
  let sequence = 0;

  async function store(message) {
    sequence = Math.max(sequence + 1, Date.now() * 1000);
    const file = join(path, `${sequence}-${randomUUID()}`);
    // Renaming is atomic, so the source never reads half a message.
    await writeFile(`${file}.tmp`, serialize(message), { flush: true });
    await rename(`${file}.tmp`, `${file}.message`);
  }

  async function send(messages) {
    for (const message of messages) await store(message);
    return messages.map(() => ({ status: "accepted" }));
  }

  return {
    address: `folder:${resolve(path)}`,
    async connect() {
      await mkdir(path, { recursive: true });
      return { deduplicates: false, pipelined: false, send, close: async () => {} };
    },
  };
}

/** @returns {import("spanmq/bridge").SourceProvider} */
export function createSource({ path }) {
  return {
    address: `folder:${resolve(path)}`,
    async connect({ selector }) {
      await mkdir(path, { recursive: true });
      return openFolder(path, createMessageFilter(selector));
    },
  };
}

function openFolder(path, matches) {
  // A new connection has read nothing, so it redelivers what this one did not acknowledge.
  let readNames = new Set();
  return {
    async receive(maxMessages) {
      const names = (await readdir(path)).filter((name) => name.endsWith(".message")).sort();
      readNames = new Set(names.filter((name) => readNames.has(name)));
      const unread = names.filter((name) => !readNames.has(name)).slice(0, maxMessages);
      if (unread.length === 0) await sleep(100);
      const deliveries = [];
      for (const name of unread) {
        readNames.add(name);
        const message = deserialize(await readFile(join(path, name)));
        if (matches(message)) deliveries.push({ message, name });
      }
      return deliveries;
    },
    async acknowledge(deliveries) {
      for (const { name } of deliveries) await rm(join(path, name));
    },
    async close() {},
  };
}
