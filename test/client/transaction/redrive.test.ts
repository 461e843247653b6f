import { expect, test } from "vitest";
import { resend } from "../../../admin/dead-letters/resend.ts";
import { createAddressResolver } from "../../../aws/shared/addresses.ts";
import type { ReceivedMessage } from "../../../client/index.ts";
import { identify } from "../../../client/transaction/identity.ts";
import { aBrokerConfig } from "../../support/broker-config.ts";
import { sha256 } from "../../support/hash.ts";
import { networkOf, pair } from "../../support/simulator/topologies.ts";

const destination = "topic://paid";

/** Redrives a subscriber's dead letter, and returns the id that the subscriber then sees. */
async function redrive(originalId: string, letterId: string): Promise<string> {
  const config = aBrokerConfig(networkOf(pair), "a");
  const addresses = createAddressResolver(config, sha256);
  let body = "";
  async function send({ input }: { input: { Entries: { Id: string; MessageBody: string }[] } }) {
    body = input.Entries[0]?.MessageBody ?? "";
    return { Successful: input.Entries };
  }
  const broker = { config, addresses, record: { config, keys: [], peerKeys: {} }, sqs: { send } };
  const record = { id: letterId, body: "m", attributes: {}, sentAt: 1 };
  const letter = {
    originalId,
    originalDestination: destination,
    reason: "redelivery-limit",
    redriveTo: addresses.own.queueArn("subscriber"),
  };
  expect(await resend(broker as never, { record, letter } as never, undefined)).toBeUndefined();
  return JSON.parse(body).MessageId;
}

test("a subscriber's message keeps its commit when its dead letters have other ids", async () => {
  const first = await redrive("published", "letter-1");
  const second = await redrive(first, "letter-2");
  const ids = ["published", first, second];
  const keys = ids.map((id) => identify({ id, destination } as ReceivedMessage, "billing").key);
  expect(new Set(keys).size).toBe(1);
  expect(new Set(ids).size).toBe(3);
  expect(second).toHaveLength(first.length);
});
