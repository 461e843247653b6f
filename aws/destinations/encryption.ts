/** Returns the SQS attributes for a customer's KMS key or, without one, for SQS's own key. */
export function getQueueEncryption(keyArn: string | undefined): Record<string, string> {
  return keyArn ? { KmsMasterKeyId: keyArn } : { SqsManagedSseEnabled: "true" };
}
