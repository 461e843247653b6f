import { bodies, type SimulatedNetwork } from "../support/simulator/network.ts";
import { toBrokerId } from "./network-input.ts";
import type { RequestStep } from "./recording.ts";
import { settleMs } from "./timeline.ts";

/** Sends a step's requests from a new connection, closes it, and returns the number of replies. */
export async function replayRequests(
  net: SimulatedNetwork,
  { id, broker, dest, count, replyKind = "tempQueue" }: RequestStep,
): Promise<number> {
  const client = net.connect(toBrokerId(broker));
  let replyTo = replyKind;
  if (replyKind.includes("://")) await client.consume(replyKind);
  else
    replyTo = await client.createTemporary(replyKind === "tempTopic" ? "temp-topic" : "temp-queue");
  await net.run(settleMs / 2);
  net.send(client.broker, dest, bodies(id, count), { replyTo });
  await net.run(settleMs / 2);
  await client.close();
  return client.received.length;
}
