import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { expect, onTestFinished, test } from "vitest";
import { reportError } from "../../../aws/clients/call-reports.ts";
import { createBodyStore } from "../../../aws/s3/bodies.ts";
import { getBodyCopyLimits } from "../../../functions/handlers/time-reserve.ts";
import { createPatientPool } from "../clients/patient-pool.ts";

const mebibyte = 2 ** 20;
const at = (region: string) => ({ bucket: { name: region, region, account: "1" }, key: "k" });
const [us, eu] = [at("us-east-1"), at("eu-west-1")];
const anError = (code: string) => `<Error><Code>${code}</Code><Message>no</Message></Error>`;
const aResult = (root: string) => `<${root}><ETag>e</ETag><UploadId>u</UploadId></${root}>`;

type Answer = (response: ServerResponse) => unknown;

function nameOperation({ method, url = "" }: IncomingMessage): string {
  if (method === "HEAD") return "head";
  if (method === "GET") return "read";
  if (method === "PUT" && url.includes("x-id=PutObject")) return "put";
  if (method === "PUT") return url.includes("partNumber") ? "part" : "copy";
  return url.includes("uploads") ? "create" : "complete";
}

/** Starts an S3 that has one object of `bytes`. `answers` replaces its responses, by operation. */
async function setUp(bytes: number, answers: Record<string, Answer> = {}, requestTimeout = 20_000) {
  const usual: Record<string, Answer> = {
    read: (response) =>
      response.writeHead(206, { "content-range": `bytes 0-0/${bytes}`, etag: "v1" }).end("x"),
    put: (response) => response.end(),
    copy: (response) => response.end(aResult("CopyObjectResult")),
    create: (response) => response.end(aResult("InitiateMultipartUploadResult")),
    part: (response) => response.end(aResult("CopyPartResult")),
    complete: (response) => response.end(aResult("CompleteMultipartUploadResult")),
  };
  const calls: { operation: string; headers: IncomingMessage["headers"] }[] = [];
  const server = createServer(async (request, response) => {
    await text(request);
    const operation = nameOperation(request);
    calls.push({ operation, headers: request.headers });
    (answers[operation] ?? usual[operation])?.(response);
  }).listen(0, "127.0.0.1");
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, "listening");
  const setup = {
    region: "eu-west-1",
    endpoints: { s3: `http://127.0.0.1:${(server.address() as AddressInfo).port}` },
    credentials: { accessKeyId: "test", secretAccessKey: "test" },
    createPool: createPatientPool,
  };
  return { calls, setup, store: createBodyStore(setup, { requestTimeout, maxAttempts: 1 }) };
}

test("copies 100 MB between regions in parts that run together", async () => {
  const waiting: ServerResponse[] = [];
  const { store, calls } = await setUp(100 * mebibyte, {
    part(response) {
      if (waiting.push(response) < 13) return;
      for (const each of waiting) each.end(aResult("CopyPartResult"));
    },
  });
  expect(await store.copy(us, eu)).toBe(true);
  const parts = calls.filter(({ operation }) => operation === "part").map(({ headers }) => headers);
  const ranges = parts
    .map((headers) => String(headers["x-amz-copy-source-range"]).match(/\d+/g)?.map(Number) ?? [])
    .toSorted(([a = 0], [b = 0]) => a - b);
  const ends = ranges.map(([, last = 0]) => last + 1);
  expect([...ranges.map(([first]) => first), 100 * mebibyte]).toEqual([0, ...ends]);
  for (const headers of parts)
    expect(headers).toMatchObject({
      "x-amz-copy-source-if-match": "v1",
      "x-amz-expected-bucket-owner": "1",
      "x-amz-source-expected-bucket-owner": "1",
    });
  expect(calls.at(-1)?.operation).toBe("complete");
});

test.each([
  ["a small body between regions", 2, us, ["read", "copy"]],
  ["a large body within a region", 100, eu, ["copy"]],
])("copies %s in one call", async (_, size, from, expected) => {
  const { store, calls } = await setUp(size * mebibyte);
  expect(await store.copy(from, eu)).toBe(true);
  expect(calls.map(({ operation }) => operation)).toEqual(expected);
});

test("copies an empty object", async () => {
  const read: Answer = (response) => response.writeHead(416).end(anError("InvalidRange"));
  expect(await (await setUp(0, { read })).store.copy(us, eu)).toBe(true);
});

test("tells a missing object from a missing bucket", async () => {
  const missing = (code: string): Record<string, Answer> => ({
    read: (response) => response.writeHead(404).end(anError(code)),
  });
  expect(await (await setUp(0, missing("NoSuchKey"))).store.copy(us, eu)).toBe(false);
  await expect((await setUp(0, missing("NoSuchBucket"))).store.copy(us, eu)).rejects.toMatchObject({
    name: "NoSuchBucket",
  });
});

test.each([
  ["copy", 2],
  ["part", 20],
  ["complete", 20],
])("fails if the response to %s has status 200, but no result", async (operation, size) => {
  for (const body of [anError("SlowDown"), `${anError("SlowDown")}\n`, "", "  "]) {
    const { store } = await setUp(size * mebibyte, { [operation]: (each) => each.end(body) });
    await expect(store.copy(us, eu), JSON.stringify(body)).rejects.toThrow();
  }
});

test("gives up on a copy that S3 keeps open, and names the limit", async () => {
  const { store } = await setUp(20 * mebibyte, { part: (response) => response.write(" ") }, 500);
  await expect(store.copy(us, eu)).rejects.toThrow("did not finish the copy within 0.5 s");
});

test("fails a text upload whose completion has status 200, but no result", async () => {
  const complete: Answer = (response) => response.end(`${anError("InternalError")}\n`);
  const { store } = await setUp(0, { complete });
  await expect(store.write(eu, "x".repeat(9 * mebibyte))).rejects.toThrow("did not confirm");
});

test("a function does not repeat a look-up that has used up its time", async () => {
  const { setup, calls } = await setUp(0);
  const store = createBodyStore(setup, getBodyCopyLimits({ handlerTimeoutMs: 600 }));
  await expect(store.readWriteTime(eu)).rejects.toThrow("did not describe the object in time");
  expect(calls.length).toBeLessThan(2);
});

test("a function repeats only the part of a copy that S3 throttled", async () => {
  let parts = 0;
  const { setup } = await setUp(20 * mebibyte, {
    part(response) {
      parts += 1;
      if (parts === 1) response.writeHead(503).end(anError("SlowDown"));
      else response.end(aResult("CopyPartResult"));
    },
  });
  const store = createBodyStore(setup, getBodyCopyLimits({ handlerTimeoutMs: 60_000 }));
  expect(await store.copy(us, eu)).toBe(true);
  expect(parts).toBe(4);
});

test("names the denial of a HEAD request, which has no error code", async () => {
  const { store } = await setUp(1, { head: (response) => response.writeHead(403).end() });
  const error = await store.readWriteTime(eu).catch((thrown) => thrown);
  expect(error.name).toBe("AccessDenied");
  // A standby answers so for each new body, which must not count as a fault.
  expect(
    reportError({ operation: "s3:HeadObject", input: {} }, error.cause).failure,
  ).toBeUndefined();
});

type Store = Awaited<ReturnType<typeof setUp>>["store"];
const ifAbsent = { ifAbsent: true };

function refuse(status: number, code: string): Answer {
  return (response) => response.writeHead(status).end(anError(code));
}

test.for([
  { what: "an upload", last: "put", write: (store: Store) => store.write(eu, "x", ifAbsent) },
  {
    what: "a multipart upload",
    last: "complete",
    write: (store: Store) => store.write(eu, "x".repeat(8 * mebibyte + 1), ifAbsent),
  },
  { what: "a copy", last: "complete", write: (store: Store) => store.copy(us, eu, ifAbsent) },
])("$what with ifAbsent accepts an existing object", async ({ last, write }) => {
  const { store, calls } = await setUp(mebibyte, { [last]: refuse(412, "PreconditionFailed") });
  expect(await write(store)).not.toBe(false);
  const conditional = calls.filter(({ headers }) => headers["if-none-match"] === "*");
  expect(conditional.map(({ operation }) => operation)).toEqual([last]);
});

test("a conditional copy of a small object has one part, without a range", async () => {
  const { store, calls } = await setUp(mebibyte);
  await store.copy(us, eu, ifAbsent);
  expect(calls.map(({ operation }) => operation)).toEqual(["read", "create", "part", "complete"]);
  expect(calls[2]?.headers).not.toHaveProperty("x-amz-copy-source-range");
});

test("a conditional copy fails if its source changes", async () => {
  const { store } = await setUp(mebibyte, { part: refuse(412, "PreconditionFailed") });
  await expect(store.copy(us, eu, ifAbsent)).rejects.toThrow("the object changed");
});

test("a conditional copy starts again after a conflict, three times at most", async () => {
  const complete = refuse(409, "ConditionalRequestConflict");
  const { store, calls } = await setUp(mebibyte, { complete });
  await expect(store.copy(us, eu, ifAbsent)).rejects.toMatchObject({
    name: "ConditionalRequestConflict",
  });
  expect(calls.filter(({ operation }) => operation === "create")).toHaveLength(3);
});

test("other writes replace the object", async () => {
  const { store, calls } = await setUp(9 * mebibyte);
  await Promise.all([store.write(eu, "x"), store.copy(us, eu), store.copy(eu, eu)]);
  expect(calls.filter(({ headers }) => headers["if-none-match"])).toEqual([]);
});
