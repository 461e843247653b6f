import { rmSync, writeFileSync } from "node:fs";
import { afterEach, expect, test, vi } from "vitest";
import { createReloader } from "../../cli/servers/gateway.ts";
import { loadTls, loadUsers } from "../../cli/servers/gateway-files.ts";
import { describeWithCause } from "../../core/error-text.ts";
import { createDirectory, runCli } from "./run-cli.ts";
import { runInProcess } from "./run-in-process.ts";

const login = { username: "orders", password: " s3crét " };
const json = JSON.stringify(login);
const writeFile = (content: string) => `${createDirectory({ file: content })}/file`;

afterEach(() => void vi.unstubAllEnvs());

test.for([json, `[${json},]`, `\ufeff// The shop\r\n${json}\r\n`, json.replace("{", '{"arn":1,')])(
  "reads the users file %j",
  async (content) => {
    expect(await loadUsers(writeFile(content))).toEqual([login]);
  },
);

test('warns of a "peer" that is not a boolean, and reads it as no peer', async () => {
  const warn = vi.fn();
  const logins = [true, "true", false].map((peer) => ({ ...login, peer }));
  const users = await loadUsers(writeFile(JSON.stringify(logins)), warn);
  expect(users?.map(({ peer }) => peer)).toEqual([true, undefined, false]);
  expect(warn.mock.calls).toMatchObject([
    [{ code: "PEER_PROBLEM", message: expect.stringContaining('"peer" of login 2 is ignored') }],
  ]);
});

test("prints the users file's warnings before it looks for the broker", async () => {
  const file = writeFile(JSON.stringify({ ...login, peer: "true" }));
  const { stderr } = await runInProcess(["gateway", "--users-file", file]);
  expect(stderr).toMatch(/warning: .*"peer" of login 1 is ignored/);
});

test("reads users from the environment, and does not take an empty variable for none", async () => {
  expect(await loadUsers(undefined)).toBeUndefined();
  vi.stubEnv("SPANMQ_GATEWAY_USERS", json);
  expect(await loadUsers(undefined)).toEqual([login]);
  vi.stubEnv("SPANMQ_GATEWAY_USERS", "");
  await expect(loadUsers(undefined)).rejects.toThrow("SPANMQ_GATEWAY_USERS: invalid JSON");
});

test.for([
  ['{\n"username": "orders",\n"password": hunter2 }', "file:3: invalid JSON"],
  ["orders=hunter2", "file:1: invalid JSON"],
  ['{ "orders": "hunter2" }', '"username" of login 1 must be text'],
  [`[${json}, { "username": "hunter2", "password": 1234 }]`, '"password" of login 2 must be text'],
  ['"hunter2"', "or a list of 1 to 100"],
  ["[]", "or a list of 1 to 100"],
] as const)("refuses the users file %j without quoting it", async ([content, problem]) => {
  const error = await loadUsers(writeFile(content)).catch(String);
  expect(error).toContain(problem);
  expect(error).not.toContain("hunter2");
});

test("reads rights as people write them", async () => {
  const user = { ...login, send: [" orders.> ", "Topic://prices.*"], consume: [] };
  expect(await loadUsers(writeFile(JSON.stringify(user)))).toEqual([
    { ...user, send: ["queue://orders.>", "topic://prices.*"] },
  ]);
});

test.for([
  { send: "orders" },
  { send: null },
  { send: [""] },
  { send: ["a,b"] },
  { send: ["orders*"] },
  { consume: ["a.>.b"] },
  { consume: ["topics://a"] },
  { Send: ["a"] },
  { consumes: [] },
  { rights: { send: ["queue://a"] } },
])("refuses the rights %j", async (rights) => {
  const path = writeFile(JSON.stringify({ ...login, ...rights }));
  await expect(loadUsers(path)).rejects.toThrow(`"${Object.keys(rights)}" of login 1`);
});

test("applies a changed file once, and reports a broken or missing one once", async () => {
  const path = writeFile(json);
  const load = async () => ({ users: await loadUsers(path) });
  const [updateAccess, onReload, onProblem] = [vi.fn(), vi.fn(), vi.fn()];
  const files = { paths: [path], initial: await load(), load, onReload, onProblem };
  const reload = createReloader({ updateAccess }, files);
  const changed = { ...login, password: "new" };
  for (const content of [json, "{", undefined, JSON.stringify(changed)]) {
    if (content === undefined) rmSync(path);
    else writeFileSync(path, content);
    await reload();
    await reload();
  }
  expect(updateAccess.mock.calls).toEqual([[{ users: [changed] }]]);
  expect(onReload).toHaveBeenCalledOnce();
  expect(onProblem.mock.calls.map(String)).toEqual([
    expect.stringMatching(/keeps the previous .* invalid JSON/),
    expect.stringMatching(/keeps the previous .* no such file/),
  ]);
});

test("refuses a key store, and a certificate without a key", async () => {
  const path = writeFile("binary");
  await expect(loadTls(path, path)).rejects.toThrow("Export a Java key store to PEM");
  await expect(loadTls(path, undefined)).rejects.toThrow("needs both");
});

test("reads the certificate and key from variables, unless a flag names a file", async () => {
  const [cert, key] = ["-----BEGIN CERTIFICATE-----\nA\n", "-----BEGIN PRIVATE KEY-----\nB\n"];
  vi.stubEnv("SPANMQ_GATEWAY_TLS_CERT", cert);
  await expect(loadTls(undefined, undefined)).rejects.toThrow("needs both");
  vi.stubEnv("SPANMQ_GATEWAY_TLS_KEY", key.replaceAll("\n", "\\n"));
  expect(await loadTls(undefined, undefined)).toEqual({ cert, key });
  expect(await loadTls(writeFile(`${cert}C`), undefined)).toEqual({ cert: `${cert}C`, key });
});

test.for([
  ["KEY", "", "is empty: set it to the PEM text of a private key, or unset it."],
  ["KEY", "/run/secrets/s3cret.pem", "must hold PEM text, and not a file's path."],
  ["KEY", "-----BEGIN CERTIFICATE-----", "holds no private key. Are the two variables swapped?"],
  [
    "CERT",
    "-----BEGIN EC PRIVATE KEY-----",
    "holds no certificate. Are the two variables swapped?",
  ],
])("refuses the TLS variable %s with %j, without quoting it", async ([name, value, problem]) => {
  vi.stubEnv("SPANMQ_GATEWAY_TLS_CERT", "-----BEGIN CERTIFICATE-----");
  vi.stubEnv("SPANMQ_GATEWAY_TLS_KEY", "-----BEGIN PRIVATE KEY-----");
  vi.stubEnv(`SPANMQ_GATEWAY_TLS_${name}`, value);
  await expect(loadTls(undefined, undefined)).rejects.toMatchObject({
    message: `SPANMQ_GATEWAY_TLS_${name} ${problem}`,
  });
});

test("prints the cause of a warning once", () => {
  const cause = new Error("timed out");
  expect(describeWithCause(new Error("a send failed", { cause }))).toBe(
    "a send failed (timed out)",
  );
  const text = "outputs are pending (timed out). Send them";
  expect(describeWithCause(new Error(text, { cause }))).toBe(text);
});

test.concurrent.for([
  [["--listen", "0.0.0.0:0"], "clients must log in"],
  [["--listen", "[::]:0", "--users-file", "users.json"], "passwords need TLS"],
  [["--listen", "amqp://127.0.0.1"], "Use ADDRESS:PORT"],
  [["--limit", "links=1"], "The names are maxConnections"],
] as const)("exits with 2 for %j, before it listens", async ([flags, problem], { expect }) => {
  const broker = ["--network", "shop", "--broker", "us", "--region", "us-east-1"];
  const cwd = createDirectory({ "users.json": login });
  const result = await runCli(["gateway", ...broker, ...flags], { cwd });
  expect(result).toMatchObject({ code: 2, stderr: expect.stringContaining(problem) });
});
