import { setTimeout as wait } from "node:timers/promises";
import { nodeHost } from "../../bridge/create.ts";
import { toBridgeMessage } from "../../bridge/providers/aws/convert.ts";
import { describeFailure } from "../../core/error-text.ts";
import { readBridgedHeader } from "../../core/jms-bridge/batch/deliver.ts";
import type { BridgeSender, BridgeSendRequest } from "../../core/jms-bridge/batch/ports.ts";
import type { JmsBridge } from "../../core/jms-bridge/jms-bridge.ts";
import { getTargetExpiration } from "../../core/jms-bridge/message.ts";
import type { TargetMessage } from "../../core/jms-bridge/runner/message.ts";
import type {
  TargetConnection,
  TargetProvider,
  TargetResult,
} from "../../core/jms-bridge/runner/provider.ts";
import { CallGuard } from "../../core/jms-bridge/runner/waiting.ts";
import { type ConsumedContext, decodeConsumed } from "../../core/message/decode/decode.ts";
import type { WireMessage } from "../../core/message/message.ts";
import type { SendResult } from "../../core/ports/send.ts";

const connectTimeoutMs = 6_000;
/** The AMQP provider needs ten seconds to tell a bad message from a broker that is stopping. */
const maxSendMs = 15_000;
/** The end of an invocation is kept for parking unsent messages. */
const reserveMs = 5_000;
/** A message that the broker admits at the last moment still needs its answer. */
const answerReserveMs = 2_000;
const resendDelayMs = 1_000;

/** Lets the transfer handler send to a provider's target instead of SQS or SNS. */
export class ProviderSender implements BridgeSender {
  readonly #provider: TargetProvider;
  readonly #bridge: JmsBridge;
  readonly #loadContext: () => Promise<ConsumedContext>;
  readonly #warn: (detail: string) => void;
  #connecting: Promise<TargetConnection> | undefined;
  #sendsEndAt = 0;

  /** @param loadContext Supplies the keys that verify the bridge's own signatures. */
  constructor(
    provider: TargetProvider,
    bridge: JmsBridge,
    loadContext: () => Promise<ConsumedContext>,
    warn: (detail: string) => void = () => {},
  ) {
    this.#provider = provider;
    this.#bridge = bridge;
    this.#loadContext = loadContext;
    this.#warn = warn;
  }

  /** Disconnects afterwards, because a function that Lambda has frozen sends no heartbeats. */
  async runInvocation<T>(remainingMs: number, invoke: () => Promise<T>): Promise<T> {
    this.#sendsEndAt = Date.now() + remainingMs - reserveMs;
    try {
      return await invoke();
    } finally {
      const connecting = this.#connecting;
      this.#connecting = undefined;
      // Every send already has its result, so a failure here changes nothing.
      await connecting?.then((connection) => connection.close()).catch(() => {});
    }
  }

  checkAvailability(): Promise<string | undefined> {
    return this.#connect().then(() => undefined, describeFailure);
  }

  async sendBatch(requests: readonly BridgeSendRequest[]): Promise<readonly SendResult[]> {
    let connection: TargetConnection;
    let context: ConsumedContext;
    try {
      [connection, context] = await Promise.all([this.#connect(), this.#loadContext()]);
    } catch (error) {
      const why = describeFailure(error);
      return requests.map(() => ({ status: "rejected", cause: "unreached", why }));
    }
    const deadline = Math.min(this.#sendsEndAt, Date.now() + maxSendMs);
    const sends = requests.map(async ({ wire }): Promise<SendResult> => {
      const message = toTargetMessage(wire, this.#bridge, context);
      if (message) return sendUntil(deadline, connection, message);
      return { status: "rejected", cause: "other", why: "the parked message cannot be decoded" };
    });
    return Promise.all(sends);
  }

  #connect(): Promise<TargetConnection> {
    this.#connecting ??= this.#provider.connect({
      bridgeName: this.#bridge.name,
      qualityOfServiceMode: this.#bridge.qualityOfServiceMode,
      connectTimeoutMs,
      // The provider enforces the timeout, and a broken connection shows in the send results.
      onAbandoned: () => {},
      reportFailure: () => {},
      reportWarning: this.#warn,
    });
    return this.#connecting;
  }
}

/** The transfer handler passes encoded messages, because it may have to park them in SQS. */
function toTargetMessage(
  wire: WireMessage,
  bridge: JmsBridge,
  context: ConsumedContext,
): TargetMessage | undefined {
  const now = Date.now();
  const { id = nodeHost.createRandomId().replaceAll("-", "") } = readBridgedHeader(wire);
  const record = { ...wire, id, ref: id, sentAt: now, receiveCount: 1 };
  const decoded = decodeConsumed(record, { ...context, destination: bridge.target });
  if (decoded.arrival !== "message") return undefined;
  // A dead-letter id would suppress the trail, which this bridge has just restarted.
  const { burial: _deadLetterId, ...message } = decoded.message;
  return {
    ...toBridgeMessage({ ...message, id }),
    id,
    expiration: getTargetExpiration(message.expiration, now),
    ...(bridge.qualityOfServiceMode === "ONCE_AND_ONLY_ONCE" && { deduplicationId: id }),
  };
}

/** Sends again while the target is full. A send that is unanswered at the deadline is in doubt. */
async function sendUntil(
  deadline: number,
  connection: TargetConnection,
  message: TargetMessage,
): Promise<SendResult> {
  if (Date.now() >= deadline)
    return { status: "rejected", cause: "throttled", why: "the invocation ran out of time" };
  const calls = new CallGuard(nodeHost);
  try {
    for (;;) {
      const remainingMs = deadline - Date.now();
      const maxBlockedMs = remainingMs - Math.min(answerReserveMs, remainingMs / 2);
      const results = await calls.run(() => connection.send([message], maxBlockedMs), remainingMs);
      const result = results[0] as TargetResult;
      const canResend = result.status === "full" && Date.now() + 2 * resendDelayMs < deadline;
      if (!canResend) return toSendResult(result);
      await wait(resendDelayMs);
    }
  } catch (error) {
    // A dead broker looks the same, but it fails the next attempt to connect.
    const isBlocked = connection.isBlocked?.() ?? false;
    return {
      status: "unknown",
      why: `the broker may be full: ${describeFailure(error)}`,
      isBlocked,
    };
  }
}

function toSendResult(result: TargetResult): SendResult {
  if (result.status === "accepted") return result;
  const why = result.detail;
  if (result.status === "failed") return { status: "unknown", why };
  if (result.status === "full") return { status: "rejected", cause: "throttled", why };
  return { status: "rejected", cause: result.reason === "too-large" ? "too-large" : "other", why };
}
