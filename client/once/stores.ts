import { createDynamoClients } from "../../aws/clients/clients.ts";
import { createDynamoAudit } from "../../aws/dynamodb/audit.ts";
import { createMemoryAudit } from "../../aws/memory/audit.ts";
import { checkKeys, listKeys } from "../api/known-options.ts";
import type { AwsOptions } from "../api/options.ts";
import { resolveAwsSetup } from "../credentials/aws-config.ts";
import { requireOptions } from "../errors/errors.ts";
import { getHandlerContext } from "../handling/closing.ts";
import type { OnceStore } from "./once.ts";

type Opener = () => Promise<OnceStore>;
type ClaimResult = Awaited<ReturnType<OnceStore["claim"]>>[number];

const dynamoStores = new WeakSet<OnceStore>();
const storeOptions = /* @__PURE__ */ listKeys<DynamoStoreOptions>({
  table: true,
  region: true,
  credentials: true,
  env: true,
});

/** Locates the table in which `dynamoStore` records handled messages. */
export interface DynamoStoreOptions extends AwsOptions {
  /** A table like `AuditTable`: string partition key `claim`, and TTL attribute `expires`. */
  readonly table: string;
}

/**
 * Remembers handled messages for 15 days, for every process that shares the table. Each message
 * costs two small writes.
 *
 * The first successful claim fixes the region. Without `region` or `env`, a consumer's handler uses
 * those of its connection. If the table is not there, it uses the process's defaults.
 */
export function dynamoStore(options: DynamoStoreOptions): OnceStore {
  requireOptions("dynamoStore", options);
  checkKeys("dynamoStore", options, storeOptions);
  const openDefault = createOpener(options);
  let openAtConnection: Opener | undefined;
  let open: Opener | undefined;

  const claim: OnceStore["claim"] = async (...args) => {
    if (open) return (await open()).claim(...args);
    const connection = options.region || options.env ? undefined : getHandlerContext()?.awsOptions;
    if (connection?.region || connection?.env)
      openAtConnection ??= createOpener({ ...connection, ...options });
    const preferred = await tryClaim(openAtConnection ?? openDefault, args);
    if (!openAtConnection || !preferred.every(isTableAbsent)) return preferred;
    const fallback = await tryClaim(openDefault, args).catch(() => preferred);
    return fallback.some(isAnswered) ? fallback : preferred;
  };

  async function tryClaim(
    candidate: Opener,
    args: Parameters<OnceStore["claim"]>,
  ): ReturnType<OnceStore["claim"]> {
    const results = await (await candidate()).claim(...args);
    if (results.some(isAnswered)) open ??= candidate;
    return results;
  }

  const openStore: Opener = () => (open ?? openDefault)();
  const store: OnceStore = {
    claim,
    takeOver: async (...args) => (await openStore()).takeOver(...args),
    progress: async (...args) => (await openStore()).progress(...args),
    settle: async (...args) => (await openStore()).settle(...args),
    release: async (...args) => (await openStore()).release(...args),
  };
  dynamoStores.add(store);
  return store;
}

export function isDynamoStore(store: OnceStore): boolean {
  return dynamoStores.has(store);
}

/** Resolves region and credentials on first use. After a failure, the next call tries again. */
function createOpener(options: DynamoStoreOptions): Opener {
  let store: OnceStore | undefined;
  return async () => {
    if (store) return store;
    const setup = await resolveAwsSetup(options);
    const { table } = options;
    store ??= createDynamoAudit({ dynamo: createDynamoClients(setup)(setup.region), table });
    return store;
  };
}

function isAnswered({ answer }: ClaimResult): boolean {
  return answer !== "unknown";
}

/** A role that may use the table of one region is denied in the others. */
function isTableAbsent(result: ClaimResult): boolean {
  return result.answer === "unknown" && /no table |AccessDenied/.test(result.why);
}

/** Remembers handled messages for 15 days, in this process only. A restart forgets them. */
export function memoryStore(): OnceStore {
  return createMemoryAudit();
}
