import { brotliCompressSync, brotliDecompressSync } from "node:zlib";
import { GetObjectCommand, ListObjectsV2Command, PutObjectCommand } from "@aws-sdk/client-s3";
import type { Broker } from "./queues.ts";
import type { SteppedNetwork } from "./stepped-network.ts";

/** The objects of each bucket, by key. */
export type Buckets = Record<string, Record<string, StoredObject>>;

/** A journal's objects are text. A large body is compressed, and `brotli` is base64. */
type StoredObject = { readonly text: string } | { readonly brotli: string };

const maxTextBytes = 100_000;

export async function readBuckets(network: SteppedNetwork, broker: Broker): Promise<Buckets> {
  const buckets: Buckets = {};
  for (const Bucket of network.listBuckets(broker)) {
    const s3 = network.createS3Client(broker);
    const { Contents = [] } = await s3.send(new ListObjectsV2Command({ Bucket }));
    buckets[Bucket] = {};
    for (const { Key = "" } of Contents) {
      const { Body } = await s3.send(new GetObjectCommand({ Bucket, Key }));
      buckets[Bucket][Key] = toStoredObject(
        Buffer.from((await Body?.transformToByteArray()) ?? []),
      );
    }
  }
  return buckets;
}

export async function restoreBuckets(
  network: SteppedNetwork,
  broker: Broker,
  buckets: Buckets,
): Promise<void> {
  for (const [Bucket, objects] of Object.entries(buckets)) {
    const s3 = network.createS3Client(broker);
    for (const [Key, object] of Object.entries(objects))
      await s3.send(new PutObjectCommand({ Bucket, Key, Body: toBytes(object) }));
  }
}

function toStoredObject(bytes: Buffer): StoredObject {
  if (bytes.length <= maxTextBytes) return { text: bytes.toString() };
  return { brotli: brotliCompressSync(bytes).toString("base64") };
}

function toBytes(object: StoredObject): Buffer {
  if ("text" in object) return Buffer.from(object.text);
  return brotliDecompressSync(Buffer.from(object.brotli, "base64"));
}
