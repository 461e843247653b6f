import type { SendMessageBatchCommand } from "@aws-sdk/client-sqs";
import { sleep } from "../../../client/async/waiting.ts";
import { createConnection } from "../../../client/connection/connection.ts";
import { createStandbyClient } from "../../../client/standby/standby.ts";
import type { WatchStandby } from "../../../client/standby/standby-watch.ts";
import { BrokerWatch } from "../../../client/watch/broker-watch.ts";
import type { BrokerConfig } from "../../../core/config/broker-config.ts";
import { brokerId } from "../../../core/ids.ts";
import type { StandbyPolicy } from "../../../core/policy/policy.ts";
import type { JournalEntry } from "../../../core/standby/entries.ts";
import type { Promotion } from "../../../core/standby/promotion/promotion.ts";
import { decodeRecord } from "../../../core/standby/record-format.ts";
import { decodeReceiptsViaIngress } from "../../../core/standby/via-ingress-format.ts";
import { createMemoryBodies } from "../../support/memory/bodies.ts";
import { FakeBroker } from "../fake-broker.ts";

type Policies = Record<string, Partial<StandbyPolicy>>;

/** The state table of primary `a`, and its client journal queue at standby `b`. */
export class FakeStandby {
  readonly bodies = createMemoryBodies();
  readonly entries: JournalEntry[] = [];
  /** The stays in the receipts that the ingress queue of `a` has accepted. */
  readonly relayed: string[] = [];
  readonly urls = new Set<string | undefined>();
  readonly delaysSeconds: (number | undefined)[] = [];
  calls = 0;
  reads = 0;
  latencyMs = 0;
  journal: "up" | "down" | "hanging" = "up";
  ingress: "up" | "down" = "up";
  table: "up" | "down" | "hanging" = "up";
  promotions: Promotion[] = [];
  config: BrokerConfig;
  watchStandby: WatchStandby | undefined;

  constructor(config: BrokerConfig, policies: Policies) {
    this.config = config;
    this.protect(policies);
  }

  get copies() {
    return this.entries.flatMap((entry) => (entry.kind === "copy" ? [entry.message] : []));
  }

  get receipts(): string[] {
    return this.entries.flatMap((entry) => (entry.kind === "receipt" ? entry.stays : []));
  }

  protect(policies: Policies): void {
    const defaults = { broker: brokerId("b"), mode: "async", onFailure: "fail" } as const;
    const primary = {
      broker: this.config.broker,
      declaredConsumers: [],
      policies: Object.entries(policies).map(([destination, policy]) => ({
        destination,
        standby: { ...defaults, ...policy },
      })),
    };
    this.config = { ...this.config, primaries: [primary] };
  }

  promote(fields: Partial<Promotion> = {}): void {
    const now = Date.now();
    const decision = { from: this.config.broker, to: brokerId("b"), epoch: now };
    this.promotions = [{ ...decision, acknowledgedAt: now, ...fields }];
  }

  /** Returns the parts of a connection's context that follow this table. */
  createClient(onProblem: (problem: Error) => void) {
    const getState = () => ({
      version: 0,
      config: this.config,
      promotions: this.promotions,
    });
    const read = async () => {
      this.reads += 1;
      await failUnlessUp(this.table);
      return { value: getState() };
    };
    const watch = new BrokerWatch(
      getState() as never,
      { read, list: async () => [] } as never,
      onProblem,
    );
    const standby = createStandbyClient(
      watch,
      () => this as never,
      onProblem,
      this.bodies,
      undefined,
      this.watchStandby,
    );
    return { watch, config: watch.config, standby };
  }

  async send({ input: { QueueUrl, Entries = [] } }: SendMessageBatchCommand) {
    if (QueueUrl?.endsWith("ingress")) {
      await failUnlessUp(this.ingress);
      for (const { MessageBody: body = "", MessageAttributes: attributes = {} } of Entries) {
        const receipts = decodeReceiptsViaIngress({ body, attributes } as never) ?? [];
        this.relayed.push(...receipts.flatMap(({ stays }) => stays));
      }
      return { Successful: Entries };
    }
    this.calls += 1;
    this.urls.add(QueueUrl);
    this.delaysSeconds.push(...Entries.map(({ DelaySeconds }) => DelaySeconds));
    if (this.latencyMs > 0) await sleep(this.latencyMs);
    await failUnlessUp(this.journal);
    for (const { MessageBody = "" } of Entries)
      this.entries.push(...(decodeRecord(MessageBody, "client") ?? []));
    return { Successful: Entries };
  }
}

export async function failUnlessUp(state: "up" | "down" | "hanging"): Promise<void> {
  if (state === "hanging") await new Promise(() => {});
  if (state === "down") throw Object.assign(new Error("unavailable"), { $fault: "server" });
}

/** A real connection to a fake broker that has a standby. */
export function connectProtected(policies: Policies) {
  const broker = new FakeBroker();
  const standby = new FakeStandby(broker.context.config, policies);
  const sendSqs = {
    async send(command: never) {
      const output = (await broker.send(command)) as { Successful?: object[] };
      const isFifo = (command as SendMessageBatchCommand).input.QueueUrl?.endsWith(".fifo");
      return isFifo ? { ...output, SequenceNumber: String(broker.sent.length) } : output;
    },
  };
  const connection = createConnection({
    ...broker.context,
    sendSqs: sendSqs as never,
    ...standby.createClient(broker.context.onProblem),
  });
  return { broker, standby, connection };
}
