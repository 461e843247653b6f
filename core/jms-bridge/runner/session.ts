import { describeFailure } from "../../error-text.ts";
import type { EndName } from "./health.ts";
import { KeptSource, type LentSource } from "./kept-source.ts";
import type { TargetMessage } from "./message.ts";
import type { BridgeEnds, RunnerContext } from "./ports.ts";
import {
  BridgeConfigurationError,
  type ConnectContext,
  type SourceContext,
  type TargetConnection,
  type TargetProvider,
  type TargetResult,
} from "./provider.ts";
import { getMaxInFlight } from "./settings.ts";
import { CallGuard, Monitor } from "./waiting.ts";

export interface Connections {
  readonly source: LentSource;
  readonly target: TargetConnection;
  readonly deadLetters: TargetConnection | undefined;
  readonly unmatched: TargetConnection | undefined;
}

export interface SessionFailure {
  readonly end: EndName;
  readonly detail: string;
  /** True if reconnecting cannot help. */
  readonly isPermanent: boolean;
}

type Closable = Pick<TargetConnection, "close">;

const firstFullDelayMs = 100;
const maxFullDelayMs = 5_000;

/** One set of connections, from connecting until the first failure or a stop. */
export class Session {
  readonly monitor: Monitor;
  readonly #context: RunnerContext;
  readonly #calls: CallGuard;
  readonly #opened: Closable[] = [];
  #source: KeptSource | undefined;
  #failure: SessionFailure | undefined;
  #isConnected = false;
  #isEnding = false;
  #isStopping = false;

  /** @param source The source of the previous session, which this one uses if it can. */
  constructor(context: RunnerContext, source: KeptSource | undefined) {
    this.#context = context;
    this.#source = source;
    this.monitor = new Monitor(context.host);
    this.#calls = new CallGuard(context.host);
  }

  get failure(): SessionFailure | undefined {
    return this.#failure;
  }

  get source(): KeptSource | undefined {
    return this.#source;
  }

  get isEnding(): boolean {
    return this.#isEnding;
  }

  /**
   * Returns `undefined` if the session ended first. The source connects last, so an unavailable
   * target does not use up the delivery attempts of prefetched messages.
   */
  async connect(): Promise<Connections | undefined> {
    const { ends } = this.#context;
    try {
      this.#checkSubscription();
      const target = await this.#openTarget("target", ends.target);
      const deadLetters =
        ends.deadLetters && (await this.#openTarget("deadLetters", ends.deadLetters));
      const unmatched =
        typeof ends.unmatched === "object"
          ? await this.#openTarget("unmatched", ends.unmatched)
          : undefined;
      const source = await this.#openSource();
      this.#isConnected = true;
      if (this.#isEnding) return undefined;
      this.#context.health.recordConnected();
      return { source, target, deadLetters, unmatched };
    } catch (error) {
      this.fail("source", error);
      return undefined;
    }
  }

  /** Runs one call with a time limit. A failure ends the session and is rethrown. */
  async call<T>(end: EndName, call: () => Promise<T>): Promise<T> {
    const endCall = this.#context.health.beginCall(end);
    try {
      const result = await this.#calls.run(call, this.#context.settings.callTimeoutMs);
      endCall({ hasSucceeded: true });
      return result;
    } catch (error) {
      this.fail(end, error);
      endCall({ hasSucceeded: false });
      throw error;
    }
  }

  /** Returns one result per message and never throws. A `failed` result ends the session. */
  async send(
    end: EndName,
    connection: TargetConnection,
    messages: readonly TargetMessage[],
  ): Promise<readonly TargetResult[]> {
    const endCall = this.#context.health.beginCall(end, connection);
    try {
      const results = await this.#calls.run(
        () => connection.send(messages),
        this.#context.settings.callTimeoutMs,
        () => Boolean(connection.isBlocked?.() || connection.isProgressing?.()),
      );
      checkResults(results, messages.length);
      const failed = results.find((result) => result.status === "failed");
      if (failed) this.fail(end, failed.detail);
      endCall({
        hasSucceeded: results.some(({ status }) => status === "accepted" || status === "rejected"),
        fullDetail: results.find((result) => result.status === "full")?.detail,
      });
      return results;
    } catch (error) {
      this.fail(end, error);
      endCall({ hasSucceeded: false });
      return messages.map(() => ({ status: "failed", detail: describeFailure(error) }));
    }
  }

  /** Waits before sending to a full target again. The delay doubles with each attempt. */
  backOff(attempt: number): Promise<void> {
    const delayMs = Math.min(maxFullDelayMs, firstFullDelayMs * 2 ** attempt);
    return this.monitor.waitUntil(() => this.#isEnding, delayMs);
  }

  /** Keeps only the first failure, because later ones usually follow from it. */
  fail(end: EndName, error: unknown): void {
    if (this.#failure) return;
    const { ends, health } = this.#context;
    this.#failure = {
      end,
      detail: `${describeEnd(ends, end)}: ${describeFailure(error)}`,
      // The name also identifies the class from another copy of this package.
      isPermanent: error instanceof Error && error.name === "BridgeConfigurationError",
    };
    if (!this.#isStopping) health.recordFailure(end, this.#failure.detail);
    this.#end();
  }

  /** Stops new work for good. Sends and acknowledgements in flight continue until `close`. */
  stop(): void {
    this.#isStopping = true;
    this.#end();
  }

  /** Leaves the source open for the next session, if another end has failed. */
  async close(): Promise<void> {
    this.#end();
    this.#calls.abandonAll();
    const keepsSource =
      !this.#isStopping && this.#failure?.end !== "source" && this.#source?.isReusable;
    await Promise.all([
      ...this.#opened.splice(0).map((connection) => this.#disconnect(connection)),
      !keepsSource && this.closeSource(),
    ]);
    this.#context.health.recordDisconnected();
  }

  async closeSource(): Promise<void> {
    if (this.#source && !this.#source.isClosed) await this.#disconnect(this.#source);
  }

  #end(): void {
    this.#isEnding = true;
    if (!this.#isConnected) this.#calls.abandonAll();
    this.monitor.notify();
  }

  async #openSource(): Promise<LentSource> {
    if (!this.#source?.isReusable) {
      await this.closeSource();
      this.#source = await this.#open("source", (context) =>
        KeptSource.connect(this.#context.ends.source, this.#toSourceContext(context)),
      );
    }
    return this.#source.lend((error) => this.fail("source", error));
  }

  async #openTarget(end: EndName, provider: TargetProvider): Promise<TargetConnection> {
    const connection = await this.#open(end, (context) => provider.connect(context));
    this.#opened.push(connection);
    return connection;
  }

  async #open<C extends Closable>(
    end: EndName,
    connect: (context: ConnectContext) => Promise<C>,
  ): Promise<C> {
    const { ends, emit, health, settings } = this.#context;
    const { name, qualityOfServiceMode, connectTimeoutMs } = settings;
    const cleanUps: (() => void)[] = [];
    let isAbandoned = false;
    let connecting: Promise<C> | undefined;
    const context: ConnectContext = {
      bridgeName: name,
      qualityOfServiceMode,
      connectTimeoutMs,
      onAbandoned: (cleanUp) => (isAbandoned ? cleanUp() : void cleanUps.push(cleanUp)),
      reportFailure: (error) => this.fail(end, error),
      reportWarning: (detail) =>
        emit({ event: "warning", detail: `${describeEnd(ends, end)}: ${detail}` }),
    };
    const endCall = health.beginCall(end);
    try {
      return await this.#calls.run(() => {
        connecting = Promise.resolve(connect(context));
        return connecting;
      }, connectTimeoutMs);
    } catch (error) {
      this.fail(end, error);
      isAbandoned = true;
      connecting?.then((late) => this.#disconnect(late)).catch(() => {});
      for (const cleanUp of cleanUps) cleanUp();
      throw error;
    } finally {
      // Connecting does not show that an end works.
      endCall({ hasSucceeded: false });
    }
  }

  async #disconnect(connection: Closable): Promise<void> {
    const { host, settings, emit } = this.#context;
    try {
      await new CallGuard(host).run(() => connection.close(), settings.stopTimeoutMs);
    } catch (error) {
      emit({ event: "warning", detail: `could not disconnect: ${describeFailure(error)}` });
    }
  }

  #checkSubscription(): void {
    const { settings, ends } = this.#context;
    if (settings.subscriptionName === undefined) return;
    if (ends.source.kind === "queue")
      throw new BridgeConfigurationError("a queue has no subscriptions: remove `subscriptionName`");
    if (settings.clientID === undefined)
      throw new BridgeConfigurationError("a durable subscription needs an owner: set `clientID`");
  }

  #toSourceContext(context: ConnectContext): SourceContext {
    const { settings, ends } = this.#context;
    const { selector, subscriptionName, clientID } = settings;
    return {
      ...context,
      maxInFlight: getMaxInFlight(settings),
      acceptsUnmatched: ends.unmatched !== undefined,
      ...(selector !== undefined && { selector }),
      ...(subscriptionName !== undefined && { subscriptionName }),
      ...(clientID !== undefined && { clientId: clientID }),
    };
  }
}

export function describeEnd(ends: BridgeEnds, end: EndName): string {
  const provider = ends[end];
  return typeof provider === "object" && "address" in provider ? `${end} ${provider.address}` : end;
}

const resultStatuses: readonly TargetResult["status"][] = [
  "accepted",
  "full",
  "rejected",
  "failed",
];

/** A provider written in JavaScript can return anything. */
function checkResults(results: readonly TargetResult[] | undefined, count: number): void {
  const isValid =
    results?.length === count && results.every((result) => resultStatuses.includes(result?.status));
  if (isValid) return;
  throw new BridgeConfigurationError(
    `send() must return one result per message, with a status of ${resultStatuses.join(", ")}`,
  );
}
