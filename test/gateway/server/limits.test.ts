import { once } from "node:events";
import { setImmediate } from "node:timers/promises";
import rhea, { type EventContext } from "rhea";
import { expect, test } from "vitest";
import { eventually } from "../../support/eventually.ts";
import {
  amqpHeader,
  connectRaw,
  encode,
  frame,
  frames,
  opening,
  sendUntilClosed,
  uint,
} from "./raw-client.ts";
import { connectClient, startListener } from "./start-listener.ts";

const limits = { maxFrameBytes: 4_096, maxMessageBytes: 10_000, maxSessions: 2, maxLinks: 6 };
const hex = (text: string) => Buffer.from(text.replaceAll(" ", ""), "hex");
const repeat = (count: number, create: (index: number) => Buffer) =>
  Array.from({ length: count }, (_, index) => create(index));
const nest = (depth: number): unknown => (depth === 0 ? "x" : [nest(depth - 1)]);
const hello = encode(0x77, "hello");
const fragment = Buffer.alloc(3_000);
const attachProducer = frames.attach();
const framesForValue = (value: string) => [
  attachProducer,
  frames.transfer(0, hex(`005377 ${value}`)),
];

test.for<[string, string, Buffer[]]>([
  ["declares a frame of 4 GB", "maxFrameBytes", [hex("ffffffff 02000000")]],
  ["declares a frame of 0 bytes", "not a valid frame header", [hex("00000000 02000000")]],
  ["sends a SASL frame after opening", "not a valid frame header", [frames.login("PLAIN", "")]],
  ["sends an unknown performative", "could not handle", [frame(encode(0x99, []))]],
  ["opens twice", "Open already received", [frames.open()]],
  ["begins too many sessions", "maxSessions", [frames.begin(1), frames.begin(2)]],
  ["attaches too many links", "maxLinks", repeat(7, (handle) => frames.attach({ handle }))],
  ["reuses a handle", "handle-in-use", [attachProducer, frames.attach({ name: "other" })]],
  [
    "sends a batch as one message",
    "message format 0x80013700",
    [
      attachProducer,
      frame(Buffer.concat([encode(0x14, [uint(0), uint(0), null, uint(0x80013700)]), hello])),
    ],
  ],
  ["sends without attaching a link", "unattached-handle", [frames.transfer(0, hello)]],
  [
    "exceeds the size limit with an unfinished message",
    "amqp:link:message-size-exceeded",
    [attachProducer, ...repeat(4, () => frames.transfer(0, fragment, { more: true }))],
  ],
  [
    "leaves a message unfinished on each link",
    "incomplete messages",
    repeat(6, (handle) =>
      Buffer.concat([
        frames.attach({ handle }),
        ...repeat(3, () => frames.transfer(handle, fragment, { handle, more: true })),
      ]),
    ),
  ],
  [
    "sends more messages than its credit allows",
    "transfer-limit-exceeded",
    [attachProducer, ...repeat(11, (id) => frames.transfer(id, hello))],
  ],
  [
    "grants itself credit",
    "transfer-limit-exceeded",
    [attachProducer, frames.flow(1_000, true), ...repeat(11, (id) => frames.transfer(id, hello))],
  ],
  [
    "exceeds the nesting limit in a message",
    "maxNestingDepth",
    [attachProducer, frames.transfer(0, encode(0x77, nest(33)))],
  ],
  ["exceeds the nesting limit in a frame", "maxNestingDepth", [frame(encode(0x13, [nest(33)]))]],
  ["exceeds the nesting limit with descriptors", "maxNestingDepth", [frame(Buffer.alloc(4_000))]],
  [
    "declares 4 billion nulls in a frame",
    "more than 2000",
    [frame(hex("f0 00000005 ffffffff 40"))],
  ],
  [
    "declares 4 billion nulls in a message",
    "more than 250000",
    framesForValue("f0 00000005 ffffffff 40"),
  ],
  ["declares a huge list", "longer than its frame", framesForValue("d0 00000005 ffffffff 40")],
  ["declares a huge string", "longer than its frame", framesForValue("b1 ffffffff 41")],
  ["declares the wrong size for a list", "wrong size", framesForValue("c0 09 01 40")],
  [
    "settles 4 billion deliveries",
    "must name 1 to",
    [frames.disposition(uint(0), uint(2 ** 32 - 1))],
  ],
  [
    "settles a delivery whose id cannot be incremented",
    "32-bit integer",
    [frames.disposition(rhea.types.wrap_double(2 ** 60), null)],
  ],
])("closes only the connection that %s", async ([, error, bytes]) => {
  const { port, problems, messages } = await startListener({ limits });
  const otherClient = await connectClient(port);
  expect(await sendUntilClosed(port, opening, ...bytes)).toContain(error);
  expect(problems).toEqual([expect.stringContaining(error)]);
  expect(messages.length).toBeLessThanOrEqual(10);
  await otherClient.send("still here");
});

test.for<[string, Buffer]>([
  ["not open", frames.begin()],
  ["max_frame_size must be at least 512", frames.open(null, uint(20))],
  ["idle_time_out must be", frames.open(null, null, null, uint(1))],
])("refuses a first frame with the error: %s", async ([error, first]) => {
  const { port, peers } = await startListener();
  expect(await sendUntilClosed(port, amqpHeader, first)).toContain(error);
  expect(peers).toEqual([]);
});

test("reassembles a message of the maximum size from many frames, and announces that size", async () => {
  const { port, messages } = await startListener({ limits });
  const client = await connectClient(port);
  const overhead = rhea.message.encode({ body: "x".repeat(300) }).length - 300;
  const body = "0123456789".repeat(1_000).slice(overhead);
  await client.send(body, "constructor");
  expect(messages).toEqual([rhea.message.encode({ body })]);
  expect(client.connection.find_sender(() => true)?.max_message_size).toBe(10_000);
  await expect(client.send(`${body}x`)).rejects.toMatchObject({
    condition: "amqp:link:message-size-exceeded",
  });
});

test("reads frames that arrive one byte at a time, and drops an aborted message", async () => {
  const { port, messages } = await startListener();
  const client = await connectRaw(port);
  const bytes = Buffer.concat([
    opening,
    attachProducer,
    frames.transfer(0, hello.subarray(0, 4), { more: true }),
    frames.transfer(0, hello, { more: true, aborted: true }),
    frames.transfer(1, Buffer.alloc(0), { more: true }),
    frames.transfer(1, hello),
    frames.close(),
  ]);
  for (const byte of bytes) await setImmediate(client.send(Buffer.from([byte])));
  await client.closed;
  expect(messages).toEqual([Buffer.alloc(0), hello]);
});

test("applies maxBufferedBytes to the incomplete messages of all connections", async () => {
  const { port, listener, messages } = await startListener({ limits: { maxBufferedBytes: 5_000 } });
  const incompleteSend = [
    opening,
    attachProducer,
    frames.transfer(0, hello),
    frames.transfer(1, fragment, { more: true }),
  ];
  const first = await connectRaw(port);
  first.send(...incompleteSend);
  await eventually(() => messages).toHaveLength(1);
  expect(await sendUntilClosed(port, ...incompleteSend, frames.close())).toContain(
    "maxBufferedBytes",
  );
  first.socket.destroy();
  await eventually(() => listener.connectionCount).toBe(0);
  expect(await sendUntilClosed(port, ...incompleteSend, frames.close())).not.toContain(
    "maxBufferedBytes",
  );
});

test("handles every frame of a client that ends its socket without waiting", async () => {
  const { port, messages } = await startListener(
    {},
    {
      // Each message uses up a time slice, as on a busy gateway.
      onPeer: ({ connection }) =>
        connection.on("message", () =>
          Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 11),
        ),
    },
  );
  const client = await connectRaw(port);
  const transfers = repeat(10, (id) => frames.transfer(id, hello));
  client.socket.end(Buffer.concat([opening, attachProducer, ...transfers, frames.close()]));
  await client.closed;
  expect(messages).toHaveLength(10);
});

test("does not count closed links towards maxLinks", async () => {
  const { port, problems } = await startListener({ limits: { maxLinks: 1 } });
  const { connection } = await connectClient(port);
  for (let count = 0; count < 3; count++) {
    const sender = connection.open_sender("q");
    await once(sender, "sendable");
    sender.close({ condition: "amqp:internal-error", description: "the client's own error" });
    await once(sender, "sender_close");
  }
  expect(problems).toEqual([]);
});

test("refuses a connection beyond the limit until another closes", async () => {
  const { port, listener } = await startListener({ limits: { maxConnections: 1 } });
  const first = await connectClient(port);
  const answer = await sendUntilClosed(port, opening);
  expect(answer).toMatch(
    /connection-establishment-failed.*resource-limit-exceeded.*maxConnections/s,
  );
  first.connection.close();
  await eventually(() => listener.connectionCount).toBe(0);
  await (await connectClient(port)).send("hello");
});

test("closes a connection that is idle for idleTimeoutMs", async () => {
  const { port } = await startListener({ limits: { idleTimeoutMs: 100 } });
  expect(await sendUntilClosed(port, opening)).toContain("idleTimeoutMs");
});

test("stops reading from a client that does not read, and resumes when it does", async () => {
  const { port, peers, messages } = await startListener();
  const client = await connectRaw(port);
  client.socket.pause();
  client.send(opening, frames.attach({ isConsumer: true }), frames.flow(1e6));
  await eventually(() => peers[0]?.connection.find_sender(() => true)?.sendable()).toBe(true);
  const [peer] = peers;
  const sender = peer?.connection.find_sender(() => true);
  // More than the operating system buffers.
  for (let count = 0; count < 32; count++) sender?.send(Buffer.alloc(1e6), undefined, 0);
  await eventually(() => peer?.isCongested()).toBe(true);

  // The read that was already waiting still completes.
  client.send(frames.attach({ handle: 1 }), frames.transfer(0, hello, { handle: 1 }));
  await eventually(() => messages).toHaveLength(1);
  client.send(frames.transfer(1, hello, { handle: 1 }));
  await (await connectClient(port)).send("from a client that reads");
  expect(messages).toHaveLength(2);

  const writable = new Promise<void>((resolve) => peer?.onWritable(resolve));
  client.socket.removeAllListeners("data").resume();
  await writable;
  await eventually(() => messages).toHaveLength(3);
});

test.for(["message", "settled"])(
  "keeps accepting connections after a %s handler throws",
  async (event) => {
    const { port } = await startListener(
      {},
      {
        onPeer({ connection }) {
          connection.on("sendable", ({ sender }: EventContext) => sender?.send({ body: "x" }));
          connection.prependListener(event, () => {
            throw new Error("a fault in the service");
          });
        },
      },
    );
    const { connection, ended, send } = await connectClient(port);
    connection.open_receiver("q");
    send("x").catch(() => {});
    await ended;
    await connectClient(port);
  },
);

test("on close, refuses new clients, finishes work, then sends connection:forced", async () => {
  const work = Promise.withResolvers<void>();
  const { port, listener } = await startListener({}, { drain: () => work.promise });
  const client = await connectClient(port);
  const closing = listener.close();
  await expect(connectClient(port)).rejects.toMatchObject({ code: "ECONNREFUSED" });
  await client.send("in progress");
  work.resolve();
  expect(await client.ended).toMatchObject({ condition: "amqp:connection:forced" });
  await closing;
});

test("ends a drain at its deadline, even if the client keeps its socket open", async () => {
  const neverFinish = () => new Promise<void>(() => {});
  const { port, listener, peers } = await startListener(
    { drainTimeoutMs: 20 },
    { drain: neverFinish },
  );
  const client = await connectRaw(port);
  client.socket.allowHalfOpen = true;
  client.send(opening);
  await eventually(() => peers).toHaveLength(1);
  await listener.close();
  expect(listener.connectionCount).toBe(0);
});
