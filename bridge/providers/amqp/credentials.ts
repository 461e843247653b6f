import { readFile } from "node:fs/promises";
import type { ConnectionOptions } from "node:tls";
import * as z from "zod";
import { BridgeConfigurationError } from "../../../core/jms-bridge/runner/provider.ts";
import type { AmqpLogin, AmqpOptions } from "./options.ts";

const loginSchema = z.object({ username: z.string().min(1), password: z.string().min(1) });

/** Returns `undefined` for an anonymous connection. No error contains a secret value. */
export async function loadLogin(
  credentials: AmqpOptions["credentials"],
  timeoutMs: number,
): Promise<AmqpLogin | undefined> {
  if (credentials === undefined) return undefined;
  if (typeof credentials === "function") return checkLogin(await credentials());
  if ("password" in credentials) return checkLogin(credentials);
  if ("secretId" in credentials) {
    const { secretId, region } = credentials;
    // Loaded on demand, because a bridge between two brokers needs no AWS SDK.
    const { fetchSecret } = await import("../aws/secret.ts");
    return parseSecret(secretId, await fetchSecret(secretId, region, timeoutMs));
  }
  return {
    username:
      "username" in credentials ? credentials.username : readVariable(credentials.usernameEnv),
    password: readVariable(credentials.passwordEnv),
  };
}

/** Reads the certificate files, so that each connection uses the current ones. */
export async function loadTlsOptions(tls: AmqpOptions["tls"] = {}): Promise<ConnectionOptions> {
  const options: ConnectionOptions = {};
  const trusted = tls.ca ? [tls.ca] : [];
  if (tls.caFile) trusted.push(await readPem("caFile", tls.caFile));
  if (trusted.length > 0) options.ca = trusted;
  if (tls.certFile) options.cert = await readPem("certFile", tls.certFile);
  if (tls.keyFile) options.key = await readPem("keyFile", tls.keyFile);
  if (tls.servername) options.servername = tls.servername;
  return options;
}

function checkLogin(login: unknown): AmqpLogin {
  const { data } = loginSchema.safeParse(login);
  if (data) return data;
  throw new BridgeConfigurationError('AMQP credentials need a "username" and a "password".');
}

function readVariable(name: string): string {
  const value = process.env[name];
  if (value) return value;
  throw new BridgeConfigurationError(
    `The environment variable ${name} is not set. The AMQP credentials refer to it.`,
  );
}

function parseSecret(secretId: string, secret: string): AmqpLogin {
  try {
    return loginSchema.parse(JSON.parse(secret));
  } catch {
    // The cause is dropped, because a JSON syntax error quotes the text.
    throw new Error(`The secret ${secretId} must be a JSON object with "username" and "password".`);
  }
}

async function readPem(option: string, path: string): Promise<string> {
  const pem = await readFile(path, "utf8").catch((cause: Error) => {
    throw new BridgeConfigurationError(`Cannot read tls.${option}. ${cause.message}`, { cause });
  });
  if (pem.includes("-----BEGIN ")) return pem;
  throw new BridgeConfigurationError(
    `tls.${option}: ${path} is not a PEM file. Export a Java key store to PEM first.`,
  );
}
