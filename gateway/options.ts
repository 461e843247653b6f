import { createPrivateKey, X509Certificate } from "node:crypto";
import { BlockList, isIP, isIPv6 } from "node:net";
import { createSecureContext, type SecureContext } from "node:tls";
import * as z from "zod";
import { parseOptions } from "../bridge/parse-options.ts";
import type { BrokerOptions } from "../client/index.ts";
import { invalidArgument } from "../client/internal.ts";
import { booleanSchema, integerSchema } from "../core/config/schema/values.ts";
import { defaultLimits, type GatewayLimits, getLimitRange, maxLimit } from "./limits.ts";
import { type GatewayUser, usersSchema } from "./users.ts";

/** Says which broker a gateway serves, where it listens, and who can log in. */
export interface GatewayOptions extends BrokerOptions {
  /** An IP address. Any but a loopback address needs `users` and `tls`. @default "127.0.0.1" */
  readonly host?: string | undefined;
  /** The AMQP port. 0 selects a free one. @default 5672, or 5671 with `tls` */
  readonly port?: number | undefined;
  /** Also serves OpenWire, usually on 61616. 0 selects a free port. @default no OpenWire */
  readonly openwirePort?: number | undefined;
  /** Also serves STOMP, usually on 61613. 0 selects a free port. @default no STOMP */
  readonly stompPort?: number | undefined;
  /** Who can log in. Each can have its own rights. @default anyone */
  readonly users?: readonly GatewayUser[] | undefined;
  /** The certificate chain and its private key, as PEM text. @default no TLS */
  readonly tls?: { readonly cert: string; readonly key: string } | undefined;
  /** Waives `tls` on any address, for example behind a proxy that ends TLS. @default false */
  readonly allowPlaintext?: boolean | undefined;
  /**
   * Patterns, such as `queue://orders.>`. A matching name stands for the FIFO `NAME.fifo`.
   * @default none
   */
  readonly fifo?: readonly string[] | undefined;
  /**
   * Lets a gateway that restarts with the same IAM role take over its durable and shared
   * subscriptions at once. Each running gateway of a broker needs its own.
   * @default it waits for their leases
   */
  readonly id?: string | undefined;
  /**
   * With `false`, a commit needs no table, but a crash can repeat its sends or leave only some of
   * them sent. @default true
   */
  readonly atomicCommits?: boolean | undefined;
  /**
   * The name of another table for atomic commits: an `AuditTable` in the broker's region. All
   * gateways of a broker must use the same table. @default the broker's own table
   */
  readonly transactionTable?: string | undefined;
  /** Topics to receive from the start, so that their subscribers open at once. @default none */
  readonly topics?: readonly string[] | undefined;
  /**
   * Closes and refuses connections while the broker is down, and closes those that consume a
   * destination which was promoted away. Their clients then try another gateway. @default false
   */
  readonly failover?: boolean | undefined;
  /**
   * Answers a commit once its outputs are sent, and deletes its inputs in batches afterwards. A
   * crash of the gateway can then redeliver committed messages, up to ten of a FIFO group. With
   * atomic commits, it applies only to commits without outputs. @default false
   */
  readonly deferDeletes?: boolean | undefined;
  /** How often `failover` and `healthPort` check the broker. @default 30000 */
  readonly healthCheckIntervalMs?: number | undefined;
  /** How long one check can take. A healthy broker gets a second attempt. @default 15000 */
  readonly healthCheckTimeoutMs?: number | undefined;
  /** Overrides single limits. The others keep their defaults. */
  readonly limits?: Partial<GatewayLimits> | undefined;
  /** How long `close` waits for work in progress. @default 20000 */
  readonly drainTimeoutMs?: number | undefined;
  /**
   * Serves `/health` and `/metrics` on this port. 0 selects a free one. `/health` tests the
   * broker's SQS, Lambda and DynamoDB, but neither SNS nor your grants. @default no server
   */
  readonly healthPort?: number | undefined;
  /** The address for `healthPort`. That server has no authentication. @default "127.0.0.1" */
  readonly healthHost?: string | undefined;
  /** Receives background errors, such as a refused client. @default a warning on stderr */
  readonly onProblem?: ((problem: Error) => void) | undefined;
}

/** The options that can change while a gateway runs. */
export type GatewayAccess = Pick<GatewayOptions, "users" | "tls">;

export interface ListenerSettings {
  readonly host: string;
  readonly users: readonly GatewayUser[] | undefined;
  readonly secureContext: SecureContext | undefined;
  readonly limits: GatewayLimits;
  readonly drainTimeoutMs: number;
}

const portSchema = integerSchema("must be a port from 0 to 65535", 0, 65_535).optional();
const durationSchema = integerSchema("must be a positive number of milliseconds", 1, maxLimit);
const idRule = "must be a name of 1 to 255 characters, such as gateway-1";
const topicsRule = "must be a list of topic names, such as prices";
const tableRule = "must be the name of a DynamoDB table, such as once";
const hostRule = "must be an IP address of this machine, such as 127.0.0.1 or 0.0.0.0";
const pemSchema = z.string("must be PEM text").includes("-----BEGIN ", "must be PEM text");

const optionsSchema = z.strictObject({
  host: z
    .string(hostRule)
    .trim()
    .transform((host) => (host === "localhost" ? "127.0.0.1" : host))
    .refine(isIP, hostRule)
    .default("127.0.0.1"),
  port: portSchema,
  openwirePort: portSchema,
  stompPort: portSchema,
  users: usersSchema.optional(),
  tls: z.strictObject({ cert: pemSchema, key: pemSchema }).optional(),
  allowPlaintext: booleanSchema().default(false),
  fifo: z.array(z.string(), "must be a list of patterns, such as queue://orders.>").default([]),
  id: z.string(idRule).trim().min(1, idRule).max(255, idRule).optional(),
  atomicCommits: booleanSchema().default(true),
  transactionTable: z
    .string(tableRule)
    .regex(/^[\w.-]{3,255}$/, tableRule)
    .optional(),
  topics: z.array(z.string(topicsRule), topicsRule).default([]),
  failover: booleanSchema().default(false),
  deferDeletes: booleanSchema().default(false),
  healthCheckIntervalMs: durationSchema.default(30_000),
  healthCheckTimeoutMs: durationSchema.default(15_000),
  limits: z.strictObject(defineLimitSchemas()).prefault({}),
  drainTimeoutMs: integerSchema("must be a number of milliseconds", 0, maxLimit).default(20_000),
  healthPort: portSchema,
  healthHost: z.string(hostRule).optional(),
});

const otherKeys = ["network", "broker", "region", "credentials", "env", "onProblem"];

/** Validates the gateway's own options. No error contains a password or key. */
export function parseGatewayOptions(options: GatewayOptions) {
  const { port, users, tls, allowPlaintext, ...settings } = parseOwnOptions(options);
  const { host } = settings;
  if (!isLoopback(host) && !users)
    throw invalidArgument(
      `other machines can reach ${host}, so clients must log in: set \`users\` (--users-file)`,
    );
  if (!isLoopback(host) && !tls && !allowPlaintext)
    throw invalidArgument(
      `other machines can reach ${host}, so passwords need TLS: set \`tls\` (--tls-cert and ` +
        "--tls-key), or `allowPlaintext` (--allow-plaintext) if the network encrypts them",
    );
  if (settings.transactionTable !== undefined && !settings.atomicCommits)
    throw invalidArgument(
      "only atomic commits use `transactionTable` (--transaction-table): remove it, or remove " +
        "`atomicCommits: false` (--no-atomic-commits)",
    );
  const secureContext = tls && loadCertificate(tls);
  return {
    ...settings,
    port: port ?? (tls ? 5671 : 5672),
    users,
    secureContext,
  };
}

/** Validates new users or a new certificate for a running gateway. */
export function parseAccess(
  access: GatewayAccess,
  current: ListenerSettings,
): Pick<ListenerSettings, "users" | "secureContext"> {
  const { users, tls } = parseOwnOptions(access);
  if ((users && !current.users) || (tls && !current.secureContext))
    throw invalidArgument(
      "a gateway that started without `users` or `tls` needs a restart to add them",
    );
  return { users, secureContext: tls && loadCertificate(tls) };
}

function parseOwnOptions(options: Partial<GatewayOptions>): z.output<typeof optionsSchema> {
  const own = Object.entries(options).filter(([key]) => !otherKeys.includes(key));
  try {
    return parseOptions(optionsSchema, Object.fromEntries(own), otherKeys);
  } catch (error) {
    throw invalidArgument((error as Error).message);
  }
}

function defineLimitSchemas(): Record<keyof GatewayLimits, z.ZodDefault<z.ZodInt>> {
  const entries = Object.entries(defaultLimits).map(([name, defaultValue]) => {
    const [min, max] = getLimitRange(name);
    const rule = `must be a whole number from ${min} to ${max}`;
    return [name, integerSchema(rule, min, max).default(defaultValue)];
  });
  return Object.fromEntries(entries);
}

function isLoopback(host: string): boolean {
  const loopback = new BlockList();
  loopback.addSubnet("127.0.0.0", 8);
  loopback.addAddress("::1", "ipv6");
  return loopback.check(host, isIPv6(host) ? "ipv6" : "ipv4");
}

function loadCertificate({ cert, key }: NonNullable<GatewayOptions["tls"]>): SecureContext {
  try {
    const context = createSecureContext({ cert, key, minVersion: "TLSv1.2" });
    // OpenSSL notices a wrong key only if it is of the certificate's type.
    if (new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))) return context;
    throw new Error("the key belongs to another certificate");
  } catch (error) {
    throw invalidArgument(
      `\`tls\` needs a certificate and its unencrypted key (${(error as Error).message})`,
    );
  }
}
