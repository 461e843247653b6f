import { setTimeout as sleep } from "node:timers/promises";
import type { Ledger } from "../ledger.ts";
import type { Incident } from "../program.ts";
import { BlockedStep, type Interpreter } from "../remote-interpreter.ts";
import type { Target } from "../targets.ts";
import { formatUrl } from "../url.ts";
import type { WorkerProgram } from "./generate.ts";
import { listUnfinished } from "./rules.ts";
import type { Site } from "./site.ts";
import { Worker } from "./worker.ts";

const roundMs = 1_000;
/** By then, a worker that sends asynchronously has written all its outputs. */
const crashDelayMs = 4_000;
/** An outage waits this many rounds for a crashed worker to connect again. */
const maxReconnectRounds = 120;
/**
 * A run gives up when this process has been idle for this long without progress, which exceeds a
 * visibility timeout and a sweep together. The broker shares the process, so its backlog on a starved
 * machine does not count.
 */
const maxIdleMs = 90_000;
/** Ends a run whose gateway keeps the process busy without progress. */
const maxIdleRounds = 900;
/** How long a repeated output has to show up. */
const silentRounds = 2;
/** This many refused commits count as progress, because each delays its batch. */
const maxRefusedCommits = 8;

/**
 * Runs workers through their incidents, until they have finished every message. The producer and the
 * reader of the outputs use a gateway without incidents, so any repeat or loss is the workers'.
 */
export class WorkerRun {
  readonly #program: WorkerProgram;
  readonly #target: Target;
  readonly #interpreter: Interpreter;
  readonly #comingIncidents: Incident[];
  #workers: Worker[] = [];
  #incident: Promise<void> | undefined;
  #deliveryCount = 0;

  constructor(program: WorkerProgram, target: Target, interpreter: Interpreter) {
    this.#program = program;
    this.#target = target;
    this.#interpreter = interpreter;
    this.#comingIncidents = [...program.job.incidents];
  }

  async run(): Promise<Ledger> {
    await this.#target.catchUp();
    const site = await this.#target.startSite(this.#program);
    const ports = this.#target.listPorts({ ...this.#program, hasAtomicCommits: false }).slice(0, 1);
    try {
      for (const step of this.#program.steps)
        await this.#interpreter.call(
          step.type === "connect" ? { ...step, url: formatUrl(this.#program, step, ports) } : step,
        );
      await this.#runWorkers(site);
      await this.#interpreter.call({ type: "closeConnection", connection: "observer" });
    } catch (error) {
      if (!(error instanceof BlockedStep)) throw error;
    } finally {
      await this.#incident;
      await site.stop();
    }
    return await this.#interpreter.readLedger();
  }

  async #runWorkers(site: Site): Promise<void> {
    const end = new AbortController();
    this.#workers = Array.from(
      { length: this.#program.job.workerCount },
      (_, index) =>
        new Worker({
          name: `worker${index + 1}`,
          program: this.#program,
          interpreter: this.#interpreter,
          ports: index === 0 ? site.ports : site.ports.toReversed(),
          signal: end.signal,
          onDelivery: () => this.#startDueIncident(site),
        }),
    );
    const tasks = [this.#waitForEnd(site, end.signal), ...this.#workers.map((each) => each.run())];
    await Promise.allSettled(tasks.map((task) => task.finally(() => end.abort())));
    await Promise.all(tasks);
  }

  async #waitForEnd(site: Site, signal: AbortSignal): Promise<void> {
    let previous = "";
    let atProgress = performance.eventLoopUtilization();
    for (let idleRounds = 0; idleRounds < maxIdleRounds && !signal.aborted; idleRounds++) {
      await sleep(roundMs);
      const hadIncident = this.#incident !== undefined;
      await this.#incident;
      const ledger = await this.#interpreter.readLedger();
      // That already breaks a rule, and a stall behind it would take minutes to prove.
      const isDisconnected = ledger.history.some(({ type }) => type === "disconnect");
      if (this.#program.job.hasListeners && isDisconnected) return;
      const unfinished = listUnfinished(ledger);
      const isDone = unfinished.length === 0 && (await site.isEmpty());
      const refused = ledger.history.filter(({ type, error }) => type === "commit" && error);
      const progress = [isDone, Math.min(refused.length, maxRefusedCommits), unfinished].join();
      if (progress !== previous || hadIncident) {
        idleRounds = 0;
        atProgress = performance.eventLoopUtilization();
      }
      previous = progress;
      if (isDone && idleRounds >= silentRounds) return;
      if (performance.eventLoopUtilization(atProgress).idle > maxIdleMs) break;
    }
    await this.#interpreter.call({ type: "giveUp" });
  }

  /** Returns whether the worker had to wait for the incident's end. */
  async #startDueIncident(site: Site): Promise<boolean> {
    this.#deliveryCount += 1;
    const [incident] = this.#comingIncidents;
    if (!incident || this.#incident || this.#deliveryCount < incident.afterDeliveries) return false;
    this.#comingIncidents.shift();
    const recording = this.#interpreter.call(incident);
    this.#incident = recording.then(() => this.#runIncident(site, incident));
    const pauses = incident.type === "outage" && incident.pausesWorker;
    await (pauses ? this.#incident : recording);
    return pauses;
  }

  /** Resolves when the workers have connected again, so a slow machine only prolongs the outage. */
  async #crashWorkers(): Promise<void> {
    await sleep(crashDelayMs);
    for (const worker of this.#workers) {
      const count = worker.connectionCount;
      worker.cut();
      for (let round = 0; round < maxReconnectRounds && worker.connectionCount === count; round++)
        await sleep(roundMs);
    }
  }

  async #runIncident(site: Site, incident: Incident): Promise<void> {
    const cutConnections = (): void => {
      for (const worker of this.#workers) worker.cut();
    };
    const crash = this.#program.job.crashes ? this.#crashWorkers() : undefined;
    const affectedCalls =
      incident.type === "outage"
        ? await site.failCalls(incident, crash)
        : await site.kill(incident, cutConnections);
    await crash;
    await this.#interpreter.call({ type: "incidentEnd", affectedCalls });
    this.#incident = undefined;
  }
}
