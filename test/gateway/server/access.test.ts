import { describe, expect, test } from "vitest";
import { parseGatewayOptions } from "../../../gateway/options.ts";
import { eventually } from "../../support/eventually.ts";
import { createCertificate } from "./certificate.ts";
import {
  amqpHeader,
  connectRaw,
  frames,
  opening,
  saslHeader,
  sendUntilClosed,
} from "./raw-client.ts";
import { connectClient, startListener } from "./start-listener.ts";

const login = { username: "orders", password: "s3cret" };
const users = [{ username: "billing", password: "pässword" }, login];
const tls = createCertificate();

describe("options", () => {
  const parse = (options: object) => parseGatewayOptions({ network: "n", broker: "b", ...options });

  test.for([
    [{}, "127.0.0.1", 5672],
    [{ host: "localhost" }, "127.0.0.1", 5672],
    [{ host: "::1", port: 1 }, "::1", 1],
    [{ host: "0.0.0.0", users, tls }, "0.0.0.0", 5671],
    [{ host: "0.0.0.0", users, allowPlaintext: true }, "0.0.0.0", 5672],
  ] as const)("accepts case %#", ([options, host, port]) => {
    expect(parse(options)).toMatchObject({ host, port });
  });

  test.for([
    [{ host: "0.0.0.0" }, "clients must log in"],
    [{ host: "::", tls }, "clients must log in"],
    [{ host: "::ffff:10.0.0.1", allowPlaintext: true }, "clients must log in"],
    [{ host: "10.0.0.1", users }, "passwords need TLS"],
    [{ host: "10.0.0.1", users, allowPlaintext: "false" }, "passwords need TLS"],
    [{ host: "" }, "must be an IP address"],
    [{ host: "127.example.com" }, "must be an IP address"],
    [{ users: [] }, "must be a list of 1 to 100"],
    [{ users: [{ username: "a", password: "" }] }, "`users.0.password`: must be text"],
    [{ user: users }, "did you mean `users`?"],
    [{ tls: { ...tls, key: createCertificate().key } }, "needs a certificate and its"],
    [{ limits: { maxFrameBytes: 100 } }, "from 512 to"],
    [{ limits: { maxLink: 1 } }, "`limits.maxLink` is not a known key"],
  ] as const)("refuses case %#", ([options, text]) => {
    expect(() => parse(options)).toThrow(
      expect.objectContaining({ code: "INVALID_ARGUMENT", message: expect.stringContaining(text) }),
    );
  });
});

test.for([{}, { username: "anonymous" }, login])("without users, admits %j", async (options) => {
  const { port, messages } = await startListener();
  await (await connectClient(port, options)).send("hello");
  expect(messages).toHaveLength(1);
});

test("admits a user over TLS, and reports clients that fail TLS", async () => {
  const { port, messages, problems } = await startListener({ users, tls });
  const secure = { transport: "tls", ca: tls.cert, servername: "localhost" } as const;
  await (await connectClient(port, { ...login, ...secure })).send("x".repeat(300_000));
  expect(messages).toHaveLength(1);
  await expect(connectClient(port, login)).rejects.toThrow();
  await eventually(() => problems).toEqual([expect.stringContaining("TLS failed")]);
});

test("admits a client that sends its login and frames without waiting for answers", async () => {
  const { port, peers } = await startListener({ users });
  const greeting = [saslHeader, frames.login("PLAIN", "billing\0billing\0pässword"), opening];
  await sendUntilClosed(port, ...greeting, frames.close());
  expect(peers).toHaveLength(1);
});

test("tells a client that its password is wrong, and does not log the password", async () => {
  const { port, problems, listener } = await startListener({ users });
  await expect(connectClient(port, { ...login, password: "guess" })).rejects.toMatchObject({
    condition: "amqp:unauthorized-access",
  });
  expect(problems).toEqual([expect.stringContaining("wrong username or password")]);
  expect(problems.join()).not.toContain("guess");
  expect(listener.violationCount).toBe(1);
});

test("logs the start of a failed login's username, on one line", async () => {
  const { port, problems } = await startListener({ users });
  const username = `a\nb\u2028${"x".repeat(300)}`;
  await expect(connectClient(port, { username, password: "guess" })).rejects.toThrow();
  expect(problems).toEqual([
    expect.stringMatching(/127.0.0.1 port \d+ \(user "a\\nb\\u\{2028\}x{249}"\): wrong username/),
  ]);
});

test.for<[string, ...Buffer[]]>([
  ["skips SASL"],
  ["skips the login", saslHeader],
  ["is anonymous", saslHeader, frames.login("ANONYMOUS", "\0orders\0s3cret")],
  ["names an inherited mechanism", saslHeader, frames.login("constructor", "")],
  ["has another user's password", saslHeader, frames.login("PLAIN", "\0billing\0s3cret")],
  ["has a prefix of the password", saslHeader, frames.login("PLAIN", "\0orders\0s3c")],
  ["sends a huge login", saslHeader, frames.login("PLAIN", "x".repeat(5_000))],
  [
    "tries a second password",
    saslHeader,
    frames.login("PLAIN", "\0orders\0guess"),
    frames.login("PLAIN", "\0orders\0s3cret"),
  ],
])("refuses a client that %s", async ([, ...greeting]) => {
  const { port, peers } = await startListener({ users });
  const answer = await sendUntilClosed(port, ...greeting, opening);
  expect(answer).not.toContain(amqpHeader.toString("latin1"));
  expect(peers).toEqual([]);
});

test.for([
  ["\0\0\0\xf0\x01ActiveMQ", "OpenWire"],
  ["AMQP\0\0\x09\x01", "AMQP 0-9-1"],
  ["\x16\x03\x01\x02\0\x01\0\x01", "has no certificate"],
] as const)("answers the greeting %j with its own header", async ([greeting, problem]) => {
  const { port, problems } = await startListener();
  const answer = await sendUntilClosed(port, Buffer.from(greeting, "latin1"));
  expect(answer).toBe(saslHeader.toString("latin1"));
  expect(problems).toEqual([expect.stringContaining(problem)]);
});

test.for([{}, { tls }])("ends a handshake at its deadline (case %#)", async (options) => {
  const { port, problems } = await startListener({
    ...options,
    limits: { handshakeTimeoutMs: 50 },
  });
  await (await connectRaw(port)).closed;
  expect(problems).toEqual([expect.stringContaining("handshakeTimeoutMs")]);
});

test("does not extend the handshake for a client that sends heartbeats", async () => {
  const { port, problems } = await startListener({ limits: { handshakeTimeoutMs: 100 } });
  const client = await connectRaw(port);
  client.send(amqpHeader);
  const timer = setInterval(() => client.send(Buffer.from("0000000802000000", "hex")), 10);
  await client.closed.finally(() => clearInterval(timer));
  expect(problems).toEqual([expect.stringContaining("handshakeTimeoutMs")]);
});

test("reports nothing for a port check, and a limited number of violations", async () => {
  const { port, problems, listener } = await startListener();
  const check = await connectRaw(port);
  check.socket.end();
  await check.closed;
  expect(problems).toEqual([]);
  for (let count = 0; count < 45; count++) await sendUntilClosed(port, Buffer.from("GET / HTTP"));
  expect(listener.violationCount).toBe(45);
  // The loop can span two minutes of the clock.
  expect(problems.length).toBeLessThanOrEqual(40);
});
