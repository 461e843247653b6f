import type {
  SourceConnection,
  SourceContext,
  SourceDelivery,
  TargetMessage,
} from "../../../bridge/index.ts";

export function aContext(changes: Partial<SourceContext> = {}): SourceContext {
  return {
    bridgeName: "test",
    qualityOfServiceMode: "DUPLICATES_OK",
    connectTimeoutMs: 60_000,
    maxInFlight: 100,
    onAbandoned: () => {},
    reportFailure: () => {},
    ...changes,
  };
}

export function aTargetMessage(changes: Partial<TargetMessage> = {}): TargetMessage {
  return {
    id: crypto.randomUUID().replaceAll("-", ""),
    body: { type: "text", text: "hello" },
    properties: {},
    timestamp: 1_700_000_000_000,
    expiration: 0,
    priority: 4,
    deliveryMode: "PERSISTENT",
    ...changes,
  };
}

export async function receiveExactly(
  source: SourceConnection,
  count: number,
): Promise<SourceDelivery[]> {
  const received: SourceDelivery[] = [];
  while (received.length < count) received.push(...(await source.receive(count - received.length)));
  return received;
}
