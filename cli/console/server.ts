import { randomBytes, timingSafeEqual } from "node:crypto";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { basename } from "node:path";
import { getRequestListener } from "@hono/node-server";
import { type Context, Hono, type MiddlewareHandler, type Next } from "hono";
import { bodyLimit } from "hono/body-limit";
import * as z from "zod";
import type { AdminClient } from "../../admin/api.ts";
import { withDeadline } from "../../client/async/waiting.ts";
import { SpanMqError } from "../../client/errors/errors.ts";
import { describeFailure } from "../../core/error-text.ts";
import { isFromOtherSite } from "../../core/other-sites.ts";
import { packageFile, runsFromSource } from "../../infra/package-files.ts";
import { close, listen } from "../../local/http/listen.ts";
import type { bundleConsole } from "./bundle.ts";
import { nameFields } from "./field-names.ts";
import { type ConsoleSettings, createOperations, type Operation } from "./operations.ts";

/** The only files that the console serves. */
const assets = [
  { path: "/", file: "index.html", contentType: "text/html" },
  { path: "/main.js", file: "main.js", contentType: "text/javascript" },
  { path: "/styles.css", file: "styles.css", contentType: "text/css" },
  { path: "/icon.svg", file: "icon.svg", contentType: "image/svg+xml" },
] as const;

let sourceBundle: ReturnType<typeof bundleConsole> | undefined;

export interface RunningConsole {
  /** Contains the token, in the fragment, which a browser sends to no server. */
  readonly url: string;
  stop(): Promise<void>;
}

const maxRequestMiB = 4;
const shutdownGraceMs = 5_000;

/** Any port is accepted, so that the console works through an SSH tunnel. */
const loopbackHost = /^(127\.0\.0\.1|localhost|\[::1\])(:\d+)?$/i;

const contentSecurityPolicy = [
  "default-src 'none'",
  "script-src 'self'",
  "style-src 'self'",
  "img-src 'self'",
  "connect-src 'self'",
  "base-uri 'none'",
  "form-action 'none'",
  "frame-ancestors 'none'",
].join("; ");

/** Serves the web console on the loopback address. It calls AWS only when a page asks it to. */
export async function startConsole(
  admin: AdminClient,
  { port, ...settings }: ConsoleSettings & { readonly port: number },
): Promise<RunningConsole> {
  const token = randomBytes(24).toString("base64url");
  const app = createApp(admin, settings, token);
  // `spanmq local` shares this process with the emulators, so the globals must stay Node's own.
  const handle = getRequestListener(app.fetch, { overrideGlobalObjects: false });
  const pending = new Set<Promise<void>>();
  const server = createServer((request, response) => {
    const handling: Promise<void> = handle(request, response).finally(() => {
      pending.delete(handling);
    });
    pending.add(handling);
  });

  /** Closing aborts each browse and redrive, which then releases the messages that it has hidden. */
  async function stop(): Promise<void> {
    await close(server);
    await withDeadline(Promise.allSettled(pending), shutdownGraceMs, undefined);
  }

  return { url: `${await listen(server, port)}/#token=${token}`, stop };
}

function createApp(admin: AdminClient, settings: ConsoleSettings, token: string): Hono {
  const app = new Hono();
  app.use(setSecurityHeaders, requireOwnOrigin);
  for (const { path, file, contentType } of assets)
    app.get(path, async (context) =>
      context.body(await readAsset(file), 200, { "Content-Type": `${contentType}; charset=utf-8` }),
    );
  app.use(
    "/api/*",
    requireToken(token),
    bodyLimit({
      maxSize: maxRequestMiB * 2 ** 20,
      onError: (context) =>
        context.json({ error: `The request is larger than ${maxRequestMiB} MiB.` }, 413),
    }),
  );
  const operations: Record<string, Operation> = { ...createOperations(admin, settings) };
  for (const [name, { access, run }] of Object.entries(operations))
    app.post(`/api/${name}`, async (context) => {
      if (settings.readOnly && access === "write")
        return context.json(
          { error: "This console is read-only. Restart it without --read-only." },
          403,
        );
      const input: unknown = await context.req.json().catch(() => undefined);
      return Response.json(await run(input, context.req.raw.signal));
    });
  app.notFound((context) => context.json({ error: "The console has no such address." }, 404));
  app.onError(toErrorResponse);
  return app;
}

function toErrorResponse(error: Error, context: Context): Response {
  if (error instanceof z.ZodError) return context.json({ error: z.prettifyError(error) }, 400);
  const status = error instanceof SpanMqError ? 422 : 500;
  return context.json({ error: nameFields(describeFailure(error)) }, status);
}

/** The package has the files prebuilt. A checkout builds them on the first request. */
async function readAsset(file: string): Promise<string> {
  if (!runsFromSource) return readFile(packageFile(`dist/console/${file}`), "utf8");
  // The computed address keeps esbuild out of the package.
  const address = new URL("bundle.ts", import.meta.url).href;
  sourceBundle ??= import(address).then((bundler) => bundler.bundleConsole());
  const output = (await sourceBundle).outputFiles.find(({ path }) => basename(path) === file);
  if (!output) throw new Error(`The console's bundle has no ${file}.`);
  return output.text;
}

async function setSecurityHeaders(context: Context, next: Next): Promise<void> {
  await next();
  context.header("Content-Security-Policy", contentSecurityPolicy);
  context.header("X-Content-Type-Options", "nosniff");
  context.header("Referrer-Policy", "same-origin");
  context.header("Cache-Control", "no-store");
}

/** The Host check stops DNS rebinding. The Origin check stops requests from other pages. */
async function requireOwnOrigin(context: Context, next: Next): Promise<Response | undefined> {
  const headers = context.req.header();
  const { host = "", origin } = headers;
  if (!loopbackHost.test(host))
    return context.json({ error: "Open the console at 127.0.0.1 or localhost." }, 403);
  if (isFromOtherSite(headers) || (origin !== undefined && origin !== `http://${host}`))
    return context.json({ error: "The console accepts requests only from its own pages." }, 403);
  await next();
  return undefined;
}

/** The token is not a cookie, because a browser would send that to every port of this machine. */
function requireToken(token: string): MiddlewareHandler {
  const expected = Buffer.from(`Bearer ${token}`);
  return async (context, next) => {
    const given = Buffer.from(context.req.header("Authorization") ?? "");
    if (given.length === expected.length && timingSafeEqual(given, expected)) return next();
    const error = "The token is missing or out of date. Open the full address that spanmq printed.";
    return context.json({ error }, 401);
  };
}
