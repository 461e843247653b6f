import type { BrokerId } from "../../ids.ts";
import type { Hash, Signer, Verify } from "../message.ts";
import { type Header, headerVersions } from "./header.ts";

/**
 * The fields of the header (the `SpanMQ` attribute) that a broker signs. They drive duplicate and
 * loop detection.
 *
 * `v` is the header version, `from` the signing broker and `path` the brokers already visited.
 * `content` names the encoding of the body.
 */
export type HopFields = Required<Pick<Header, "v" | "id" | "from" | "path" | "destination">> & {
  readonly originalDestination?: string | undefined;
  /** The dead-letter id, which distinguishes the dead letters and redrives of one message. */
  readonly burial?: string | undefined;
  readonly content?: Header["content"] | undefined;
};
/** `sig` is the signature, and `kid` the id of the key that made it. */
export type SignedHeader = Header & HopFields & Required<Pick<Header, "kid" | "sig">>;

/** A message's hop fields and its encoded body. */
export interface Unsigned<T extends HopFields> {
  readonly hop: T;
  readonly body: string;
}

/** `verify` must use the keys of the expected sender, and no others. */
export interface SignatureCheck {
  readonly verify: Verify;
  readonly hash: Hash;
}

export type SignatureResult =
  | { readonly signature: "valid"; readonly header: SignedHeader }
  | { readonly signature: "unknown-key"; readonly kid: string }
  | { readonly signature: "none" };

/** Signs a batch in one call. Each message can still be verified by itself. */
export function signHops<T extends HopFields>(
  unsigned: readonly Unsigned<T>[],
  { kid, sign }: Signer,
  hash: Hash,
) {
  const texts = unsigned.flatMap(({ hop, body }) => {
    const text = buildSignedText(hop, body, hash);
    return hop.burial === undefined ? [text] : [text, buildDeadLetterIdText(text, hop.burial)];
  });
  const signatures = sign(texts).values();
  const nextSignature = (): string => signatures.next().value ?? "";
  return unsigned.map(({ hop }) => ({
    ...hop,
    kid,
    sig: nextSignature(),
    ...(hop.burial !== undefined && { burialSig: nextSignature() }),
  }));
}

/** Checks that `sender` signed the message. Any other or invalid signature counts as `none`. */
export function verifySignature(
  header: Header,
  body: string,
  sender: BrokerId,
  { verify, hash }: SignatureCheck,
): SignatureResult {
  if (!hasSignatureFields(header) || header.from !== sender) return { signature: "none" };
  const text = buildSignedText(header, body, hash);
  const result = verify(header.kid, text, header.sig);
  if (result === "unknown-key") return { signature: "unknown-key", kid: header.kid };
  return result === "valid" && isDeadLetterIdAuthentic(header, text, verify)
    ? { signature: "valid", header }
    : { signature: "none" };
}

/**
 * A JSON array keeps the fields unambiguous. Deployed brokers verify this exact text, so they would
 * treat a message that is signed over any other text as unsigned.
 */
function buildSignedText(hop: HopFields, body: string, hash: Hash): string {
  return JSON.stringify([
    "SpanMQ",
    hop.v,
    hop.id,
    hop.from,
    hop.path,
    hop.destination,
    hop.originalDestination ?? null,
    hop.content ?? null,
    hash(body),
  ]);
}

/** `sig` does not cover `burial`, so that field has a second signature, `burialSig`. */
function buildDeadLetterIdText(hopText: string, burial: string): string {
  return JSON.stringify(["SpanMQ burial", hopText, burial]);
}

function hasSignatureFields(header: Header): header is SignedHeader {
  return (["id", "from", "path", "destination", "kid", "sig"] as const).every(
    (field) => header[field] !== undefined,
  );
}

/** Detects a `burial` that was added, changed or removed. Version 1 did not sign the field. */
function isDeadLetterIdAuthentic(
  { v, kid, burial, burialSig }: SignedHeader,
  hopText: string,
  verify: Verify,
): boolean {
  if (v === headerVersions.original) return true;
  // The version is signed too. If it promises a dead-letter id, then the id was removed.
  if (burial === undefined) return v !== headerVersions.withDeadLetterId;
  return (
    burialSig !== undefined &&
    verify(kid, buildDeadLetterIdText(hopText, burial), burialSig) === "valid"
  );
}
