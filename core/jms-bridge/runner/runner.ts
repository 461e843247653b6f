import {
  applyCommand,
  applyFailure,
  applyRecovery,
  type BridgeCounters,
  type BridgeState,
  getStateName,
  isStarted,
  runningState,
  zeroCounters,
} from "../state.ts";
import { reportLoss } from "./held.ts";
import { TransferHistory } from "./history.ts";
import { Pipeline } from "./pipeline.ts";
import type { BridgeEnds, BridgeEvent, BridgeHost, RunnerContext } from "./ports.ts";
import { type Connections, Session, type SessionFailure } from "./session.ts";
import type { BridgeSettings } from "./settings.ts";
import type { Transfer } from "./transfer.ts";
import { Monitor } from "./waiting.ts";

/** One period from a start until the bridge has stopped or failed. */
interface Run {
  isEnding: boolean;
  hasAttempted: boolean;
  unsent: readonly Transfer[];
}

/** Runs a JMS bridge in this process. It opens one session after another, and keeps the state. */
export class BridgeRunner {
  readonly #context: RunnerContext;
  readonly #history: TransferHistory;
  readonly #monitor: Monitor;
  #state: BridgeState = applyCommand(runningState, "stop");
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
    this.#context = { host, ends, settings, counters: { ...zeroCounters }, emit, isPaused };
    this.#history = new TransferHistory(this.#context);
    this.#monitor = new Monitor(host);
  }

  get state(): BridgeState {
    return this.#state;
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
    this.#session?.end();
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
    void this.#runSessions(run);
    return run;
  }

  async #runSessions(run: Run): Promise<void> {
    while (!run.isEnding) {
      const failedState = await this.#runSession(run);
      if (run.isEnding) break;
      run.hasAttempted = true;
      this.#setState({ ...failedState, paused: this.#state.paused });
      if (!isStarted(this.#state)) break;
      const { failureRetryInterval } = this.settings;
      await this.#monitor.waitUntil(() => run.isEnding, failureRetryInterval);
    }
    reportLoss(this.#context, run.unsent.length, "the bridge stopped before it could send them");
    this.#run = undefined;
    this.#setState(run.isEnding ? applyCommand(this.#state, "stop") : this.#state);
  }

  /** Returns the state that follows from the session's failure. */
  async #runSession(run: Run): Promise<BridgeState> {
    const session = new Session(this.#context);
    this.#session = session;
    const stateBefore = this.#state;
    const connections = await session.connect();
    const hasRecovered = connections && (await this.#moveMessages(run, session, connections));
    await session.close();
    if (run.isEnding || !session.failure) return this.#state;
    this.#context.emit({ event: "failure", detail: session.failure.detail });
    // A target that connects but fails every send is still in the same outage.
    return this.#applyFailure(hasRecovered ? this.#state : stateBefore, session.failure);
  }

  /** Returns false if the session completed none of its work. */
  async #moveMessages(run: Run, session: Session, connections: Connections): Promise<boolean> {
    this.#warnIfDuplicatesPossible(connections);
    this.#state = applyRecovery(this.#state);
    this.#context.emit({ event: "state", state: getStateName(this.#state) });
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
    const hasChanged = getStateName(state) !== getStateName(this.#state);
    this.#state = state;
    if (hasChanged) this.#context.emit({ event: "state", state: getStateName(state) });
    this.#monitor.notify();
  }
}
