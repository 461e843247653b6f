import {
  applyCommand,
  applyFailure,
  applyRecovery,
  type BridgeCounters,
  type BridgeState,
  type BridgeStateName,
  getStateName,
  isStarted,
  runningState,
  zeroCounters,
} from "../state.ts";
import { type BridgeHealth, HealthTracker } from "./health.ts";
import { reportLoss } from "./held.ts";
import { TransferHistory } from "./history.ts";
import { Pipeline } from "./pipeline.ts";
import type { BridgeEnds, BridgeEvent, BridgeHost, RunnerContext } from "./ports.ts";
import type { SourceDelivery } from "./provider.ts";
import { type Connections, describeEnd, Session, type SessionFailure } from "./session.ts";
import type { BridgeSettings } from "./settings.ts";
import type { Transfer } from "./transfer.ts";
import { Monitor } from "./waiting.ts";

/** One period from a start until the bridge has stopped or failed. */
interface Run {
  isEnding: boolean;
  hasAttempted: boolean;
  unsent: readonly Transfer[];
  cancelCheck?: () => void;
}

const checkIntervalMs = 1_000;

/** Runs a JMS bridge in this process. It opens one session after another, and keeps the state. */
export class BridgeRunner {
  readonly #context: RunnerContext;
  readonly #history: TransferHistory;
  readonly #monitor: Monitor;
  #state: BridgeState = applyCommand(runningState, "stop");
  #announcedState: BridgeStateName | undefined = "stopped";
  #run: Run | undefined;
  #session: Session | undefined;
  #pipeline: Pipeline | undefined;
  #isStartWanted = false;
  #hasWarnedOfDuplicates = false;

  /** @param emit Must not throw, and must not call the runner before it returns. */
  constructor(
    host: BridgeHost,
    ends: BridgeEnds,
    settings: BridgeSettings,
    emit: (event: BridgeEvent) => void,
  ) {
    const isPaused = (): boolean => this.#state.paused;
    const counters = { ...zeroCounters };
    const health = new HealthTracker({
      now: () => host.now(),
      describeEnd: (end) => describeEnd(ends, end),
      onFull: (detail) => emit({ event: "target-full", detail }),
    });
    this.#context = { host, ends, settings, counters, health, emit, isPaused };
    this.#history = new TransferHistory(this.#context);
    this.#monitor = new Monitor(host);
  }

  /** A connected bridge that an end holds up is `retrying` too, but uses none of its retries. */
  get state(): BridgeState {
    if (this.#state.phase !== "running") return this.#state;
    const lastError = this.#context.health.findProblem();
    return lastError === undefined ? this.#state : { ...this.#state, phase: "retrying", lastError };
  }

  get health(): BridgeHealth {
    const { failureCount, lastProgressAt } = this.#context.health;
    const problem = this.#findProblem();
    return {
      isHealthy: problem === undefined,
      problem,
      inFlightCount: this.#countInFlight(),
      strandedCount: this.#pipeline?.stranded.length ?? 0,
      failureCount,
      lastProgressAt,
    };
  }

  /** The messages that the bridge holds unacknowledged, or has returned with its last disconnect. */
  get unacknowledged(): readonly SourceDelivery[] {
    return [...(this.#session?.source?.unacknowledged ?? [])];
  }

  get counters(): BridgeCounters {
    return { ...this.#context.counters };
  }

  get settings(): BridgeSettings {
    return this.#context.settings;
  }

  set settings(settings: BridgeSettings) {
    this.#context.settings = settings;
  }

  /** Resolves after the first attempt to connect. Of overlapping starts and stops, the last wins. */
  async start(): Promise<void> {
    this.#isStartWanted = true;
    while (this.#run?.isEnding) await this.whenStopped();
    if (!this.#isStartWanted) return;
    const run = this.#run ?? this.#beginRun();
    await this.#monitor.waitUntil(() => run.hasAttempted || this.#run !== run);
  }

  async stop(): Promise<void> {
    this.#isStartWanted = false;
    if (!this.#run) return this.#setState(applyCommand(this.#state, "stop"));
    this.#run.isEnding = true;
    this.#session?.stop();
    this.#monitor.notify();
    await this.whenStopped();
  }

  async pause(): Promise<void> {
    this.#setState(applyCommand(this.#state, "pause"));
    await this.#pipeline?.waitUntilIdle();
  }

  resume(): void {
    this.#setState(applyCommand(this.#state, "resume"));
    this.#pipeline?.advance();
  }

  whenStopped(): Promise<void> {
    const run = this.#run;
    return this.#monitor.waitUntil(() => run === undefined || this.#run !== run);
  }

  #beginRun(): Run {
    const run: Run = { isEnding: false, hasAttempted: false, unsent: [] };
    this.#run = run;
    this.#state = applyCommand(this.#state, "start");
    this.#announcedState = undefined;
    this.#context.health.forgetOutage();
    this.#scheduleCheck(run);
    void this.#runSessions(run);
    return run;
  }

  /** A stall raises no event of its own, so the runner looks for one regularly. */
  #scheduleCheck(run: Run): void {
    run.cancelCheck = this.#context.host.schedule(checkIntervalMs, () => {
      this.#scheduleCheck(run);
      if (!this.#pipeline) return;
      this.#context.health.check(this.#pipeline.heldCount);
      this.#pipeline.retryStranded();
      this.#announceState();
    });
  }

  #findProblem(): string | undefined {
    const { state } = this;
    const name = getStateName(state);
    if (name === "paused") return undefined;
    if (name === "stopped") return "the bridge is stopped";
    if (name !== "running") return state.lastError ?? `the bridge is ${name}`;
    if (!this.#run?.hasAttempted) return "the bridge is connecting";
    const stranded = this.#pipeline?.stranded ?? [];
    const [first] = stranded;
    if (!first) return undefined;
    const subject = stranded.length === 1 ? "1 message is" : `${stranded.length} messages are`;
    return `${subject} stranded at the source (${first.reason}: ${first.detail})`;
  }

  #countInFlight(): number {
    if (this.#pipeline) return this.#pipeline.heldCount + this.#pipeline.stranded.length;
    const source = this.#session?.source;
    const keptCount = source && !source.isClosed ? source.unacknowledged.size : 0;
    return keptCount + (this.#run?.unsent.length ?? 0);
  }

  async #runSessions(run: Run): Promise<void> {
    while (!run.isEnding) {
      const failedState = await this.#runSession(run);
      if (!isStarted(failedState)) await this.#session?.closeSource();
      if (run.isEnding) break;
      run.hasAttempted = true;
      this.#setState({ ...failedState, paused: this.#state.paused });
      if (!isStarted(this.#state)) break;
      const { failureRetryInterval } = this.settings;
      await this.#monitor.waitUntil(() => run.isEnding, failureRetryInterval);
    }
    if (run.isEnding) await this.#session?.closeSource();
    run.cancelCheck?.();
    reportLoss(this.#context, run.unsent.length, "the bridge stopped before it could send them");
    this.#run = undefined;
    this.#setState(run.isEnding ? applyCommand(this.#state, "stop") : this.#state);
  }

  /** Returns the state that follows from the session's failure. */
  async #runSession(run: Run): Promise<BridgeState> {
    const session = new Session(this.#context, this.#session?.source);
    this.#session = session;
    const stateBefore = this.#state;
    const connections = await session.connect();
    const hasRecovered = connections && (await this.#moveMessages(run, session, connections));
    await session.close();
    if (run.isEnding || !session.failure) return this.#state;
    this.#context.health.failureCount += 1;
    this.#context.emit({ event: "failure", detail: session.failure.detail });
    // A target that connects but fails every send is still in the same outage.
    return this.#applyFailure(hasRecovered ? this.#state : stateBefore, session.failure);
  }

  /** Returns false if the session completed none of its work. */
  async #moveMessages(run: Run, session: Session, connections: Connections): Promise<boolean> {
    this.#warnIfDuplicatesPossible(connections);
    this.#state = applyRecovery(this.#state);
    this.#announceState();
    run.hasAttempted = true;
    this.#monitor.notify();
    this.#pipeline = new Pipeline(this.#context, session, connections, this.#history);
    const { unsent, isStalled } = await this.#pipeline.run(run.unsent);
    this.#pipeline = undefined;
    run.unsent = unsent;
    return !isStalled;
  }

  #applyFailure(state: BridgeState, { detail, isPermanent }: SessionFailure): BridgeState {
    const { maxRetries, failureRetryInterval } = this.settings;
    return applyFailure(state, isPermanent || failureRetryInterval === -1 ? 0 : maxRetries, detail);
  }

  #warnIfDuplicatesPossible({ target }: Connections): void {
    const isOnce = this.settings.qualityOfServiceMode === "ONCE_AND_ONLY_ONCE";
    if (!isOnce || target.deduplicates || this.#hasWarnedOfDuplicates) return;
    this.#hasWarnedOfDuplicates = true;
    const detail =
      `${this.#context.ends.target.address} does not detect duplicates, so a crash or a lost ` +
      "response can deliver the messages in flight twice";
    this.#context.emit({ event: "warning", detail });
  }

  #setState(state: BridgeState): void {
    this.#state = state;
    this.#announceState();
    this.#monitor.notify();
  }

  #announceState(): void {
    const state = getStateName(this.state);
    if (state !== this.#announcedState) this.#context.emit({ event: "state", state });
    this.#announcedState = state;
  }
}
