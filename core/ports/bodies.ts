import type { BodyBucket } from "../destination/location.ts";

export interface BodyLocation {
  readonly bucket: BodyBucket;
  readonly key: string;
}

export interface BodyWriteOptions {
  /**
   * Keeps an object that already exists, and counts that as success. IAM allows applications no
   * other write.
   */
  readonly ifAbsent?: boolean;
}

/**
 * Manages bodies without reading them. Each method throws if S3 fails. In another broker's bucket, a
 * missing object causes an error named `AccessDenied`.
 */
export interface BodyStore {
  /** Returns when the object was last written, or `undefined` if it does not exist. */
  readWriteTime(location: BodyLocation): Promise<number | undefined>;
  /**
   * Has S3 copy an object. Returns false if the source does not exist. Copying an object onto
   * itself restarts its lifetime.
   */
  copy(from: BodyLocation, to: BodyLocation, options?: BodyWriteOptions): Promise<boolean>;
}

/** Only applications and standalone bridges use the two methods that hold a body in memory. */
export interface BodyTransfers extends BodyStore {
  /** Text is stored as UTF-8. */
  write(
    location: BodyLocation,
    body: string | Uint8Array,
    options?: BodyWriteOptions,
  ): Promise<void>;
  /**
   * With `maxBytes`, reads only the start. Without `s3:ListBucket`, S3 reports a missing object as
   * a denial, and this method throws.
   */
  read(location: BodyLocation, maxBytes?: number): Promise<Uint8Array | "missing" | "too-large">;
}
