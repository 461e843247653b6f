import type { buildApp } from "fauxqs";
import { LocalSnsStore } from "./sns-store.ts";
import { LocalSqsStore } from "./sqs-store.ts";

type Stores = NonNullable<NonNullable<Parameters<typeof buildApp>[0]>["stores"]>;

/** Creates the stores of the SQS and SNS emulator. fauxqs adds its S3 store itself. */
export function createStores(sqsStore: Stores["sqsStore"] = new LocalSqsStore()): Stores {
  const stores: Partial<Stores> = { sqsStore, snsStore: new LocalSnsStore() };
  return stores as Stores;
}
