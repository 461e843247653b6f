/** Camel selects this id while it has no pending request. */
export const idleCamelId = "CamelDummyJmsMessageSelector";

/** The default and the classic generator each append a counter to a seed. */
const idPattern =
  /^(Camel-(?:[0-9A-F]{15}|ID-[a-zA-Z0-9-]{1,100}-\d{13}-\d{1,10})-)[0-9A-F]{1,19}$/;

/** Returns the start of a correlation id, if all ids of one Camel context, and no others, have it. */
export function readCamelPrefix(correlationId: string | undefined): string | undefined {
  return idPattern.exec(correlationId ?? "")?.[1];
}

export function isCamelId(correlationId: string): boolean {
  return correlationId === idleCamelId || readCamelPrefix(correlationId) !== undefined;
}
