import { type ConnectionPool, createConnectionPool } from "../../../aws/clients/connection-pool.ts";

/** For tests that allow no retry. A pause of the process can exceed the usual connection timeout. */
export function createPatientPool(pool = createConnectionPool()): ConnectionPool {
  return { ...pool, connectionTimeoutMs: 30_000 };
}
