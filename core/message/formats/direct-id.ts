import type { Destination } from "../../destination/destination.ts";
import type { Header } from "../wire/header.ts";

/** No id from SQS, SNS or a broker has this form, so a producer cannot pose as such a message. */
const directIdPattern = /^direct-[0-9a-f]{32}$/;

/**
 * Returns the id that a client up to 0.12 chose for a direct send without a token. It needs no
 * signature. The duplicate that it sent to the ingress queue after a timeout has the same id.
 */
export function readDirectId({ directId }: Header, { kind }: Destination): string | undefined {
  return kind === "queue" && directId && directIdPattern.test(directId) ? directId : undefined;
}
