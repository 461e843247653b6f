import { expect, test } from "vitest";
import { Logins } from "../../../gateway/server/logins.ts";
import { useSteppingClock } from "../../support/stepping-clock.ts";
import { createCertificate } from "./certificate.ts";
import { connectRaw, frames, opening, saslHeader, sendUntilClosed } from "./raw-client.ts";
import { connectClient, startListener } from "./start-listener.ts";

const shop = { username: "shop", password: "right" };
const billing = { username: "billing", password: "right" };
const users = [shop, billing];
const logIn = (password: string) => [saslHeader, frames.login("PLAIN", `\0shop\0${password}`)];

test("slows down only the address and username that keep failing", () => {
  const logins = new Logins(users);
  function attempt(credentials: string, now = 0, address = "first") {
    const { outcome, delayMs } = logins.check(address, Buffer.from(credentials), now);
    return `${outcome} ${delayMs}`;
  }
  expect(Array.from({ length: 8 }, () => attempt("shop\0wrong"))).toEqual(
    [0, 0, 0, 1_000, 2_000, 3_000, 4_000, 5_000].map((delayMs) => `refused ${delayMs}`),
  );
  expect(attempt("shop\0right")).toBe("throttled 0");
  expect(attempt("billing\0right")).toBe("accepted 0");
  expect(attempt("shop\0right", 0, "second")).toBe("accepted 0");
  expect(attempt("shop\0right", 2_000)).toBe("accepted 4000");
  expect([1, 2].map(() => attempt("shop\0wrong", 400_000))).toEqual(["refused 0", "refused 0"]);
});

test("handles the frames behind a delayed login only if it succeeds", async () => {
  const { port, peers } = await startListener({ users });
  for (let count = 0; count < 4; count++) await sendUntilClosed(port, ...logIn("wrong"), opening);
  expect(peers).toEqual([]);
  await sendUntilClosed(port, ...logIn("right"), opening, frames.close());
  expect(peers.map(({ user }) => user)).toEqual([shop]);
});

test.for([{}, { users }])(
  "waits for the open frame until the idle timeout (case %#)",
  async (options) => {
    useSteppingClock();
    const limits = { handshakeTimeoutMs: 1_000, idleTimeoutMs: 1_100 };
    const { port, problems } = await startListener({ ...options, limits });
    await sendUntilClosed(port, ...logIn("right"));
    expect(problems).toEqual([expect.stringContaining("idleTimeoutMs")]);
  },
);

test.for([
  ["is removed", []],
  ["has a new password", [{ ...shop, password: "new" }]],
  ["has new rights", [{ ...shop, send: [] }]],
] as const)("closes only the connections of a login that %s", async ([, changed]) => {
  const { port, listener, messages } = await startListener({ users });
  const unopened = await connectRaw(port);
  unopened.send(...logIn("right"));
  const [closed, kept] = [await connectClient(port, shop), await connectClient(port, billing)];
  listener.updateAccess({ users: [billing, ...changed] });
  await Promise.all([closed.ended, unopened.closed]);
  await kept.send("hello");
  expect(messages).toHaveLength(1);
});

test("checks a socket that connected earlier against the new users", async () => {
  const { port, listener, peers } = await startListener({ users });
  const early = await connectRaw(port);
  listener.updateAccess({ users: [billing] });
  early.send(...logIn("right"), opening);
  await early.closed;
  expect(peers).toEqual([]);
});

test("serves a new certificate, and changes nothing for an invalid one", async () => {
  const [first, second] = [createCertificate(), createCertificate()];
  const { port, listener, messages } = await startListener({ users, tls: first });
  const connect = (ca: string) =>
    connectClient(port, { ...shop, transport: "tls", ca, servername: "localhost" });
  const broken = { users: [billing], tls: { ...first, cert: second.cert } };
  expect(() => listener.updateAccess(broken)).toThrow("needs a certificate and its");
  const earlier = await connect(first.cert);
  listener.updateAccess({ tls: second });
  for (const client of [earlier, await connect(second.cert)]) await client.send("hello");
  expect(messages).toHaveLength(2);
});

test("refuses to add users to a gateway that has admitted anyone", async () => {
  const { listener } = await startListener();
  expect(() => listener.updateAccess({ users })).toThrow("needs a restart");
});
