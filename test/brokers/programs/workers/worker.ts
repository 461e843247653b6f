import { setTimeout as sleep } from "node:timers/promises";
import { type Gate, startGate } from "../../support/gate.ts";
import type { Connect, HistoryEvent, Send, Step } from "../program.ts";
import type { Interpreter } from "../remote-interpreter.ts";
import { formatUrl } from "../url.ts";
import type { WorkerProgram } from "./generate.ts";

const retryMs = 1_000;
const pollMs = 450;
/** How long a batch waits for its next message. */
const batchWaitMs = 3_000;
/** Long enough for a gateway to poll again after an outage. */
const recoveryWaitMs = 20_000;
const recoveryBatchSize = 99;

interface WorkerOptions {
  readonly name: string;
  readonly program: WorkerProgram;
  readonly interpreter: Interpreter;
  readonly ports: readonly number[];
  readonly signal: AbortSignal;
  /** Resolves with whether it made the worker wait through an outage. */
  onDelivery(): Promise<boolean>;
}

class FailedStep extends Error {}

/** An application that receives a batch, sends its outputs and confirms. It reconnects if it must. */
export class Worker {
  /** How many of its connections the broker has accepted. */
  connectionCount = 0;
  readonly #options: WorkerOptions;
  #gates: Gate[] = [];
  /** Names the current connection, and also its session and consumer. */
  #name = "";
  #isDisconnected = false;

  constructor(options: WorkerOptions) {
    this.#options = options;
  }

  async run(): Promise<void> {
    const { name, ports, signal } = this.#options;
    for (let count = 0; !signal.aborted; count++) {
      const first = count % ports.length;
      this.#name = `${name}.${count + 1}`;
      await this.#useConnection([...ports.slice(first), ...ports.slice(0, first)]);
      if (!signal.aborted) await sleep(retryMs);
    }
  }

  cut(): void {
    for (const gate of this.#gates) gate.dropConnections();
  }

  async #useConnection(ports: readonly number[]): Promise<void> {
    const { interpreter } = this.#options;
    const connection = this.#name;
    let isClosing = false;
    let recording: Promise<unknown> | undefined;
    const onDisconnect = (): void => {
      if (isClosing) return;
      this.#isDisconnected = true;
      recording ??= interpreter.call({ type: "disconnect", connection });
    };
    this.#isDisconnected = false;
    this.#gates = await Promise.all(ports.map((port) => startGate(port, "no limit", onDisconnect)));
    for (const gate of this.#gates) gate.openUntil(Number.POSITIVE_INFINITY);
    try {
      await this.#work().catch((error) => {
        if (!(error instanceof FailedStep)) throw error;
      });
      isClosing = true;
      await recording;
      await interpreter.call({ type: "closeConnection", connection });
    } finally {
      isClosing = true;
      for (const gate of this.#gates) gate.close();
    }
  }

  async #work(): Promise<void> {
    const { program } = this.#options;
    const { prefetch, usesFailover, crashes, mode, source: destination } = program.job;
    const name = this.#name;
    const step: Connect = {
      type: "connect",
      connection: name,
      gateway: 0,
      prefetch,
      usesFailover,
      ...(crashes && { sendsAsync: true, clientId: this.#options.name }),
    };
    const ports = this.#gates.slice(0, usesFailover ? undefined : 1).map(({ port }) => port);
    await this.#call({ ...step, url: formatUrl(program, step, ports) });
    this.connectionCount += 1;
    await this.#call({ type: "openSession", connection: name, session: name, mode });
    await this.#call({ type: "openConsumer", session: name, consumer: name, destination });
    if (program.job.hasListeners) await this.#listen();
    else await this.#poll();
  }

  /** A listener would finish before the test could react, so the incident starts first. */
  async #listen(): Promise<void> {
    const { outputsByInput } = this.#options.program.job;
    await this.#options.onDelivery();
    await this.#call({ type: "forward", consumer: this.#name, outputsByInput });
    while (this.#canContinue()) await sleep(pollMs);
  }

  async #poll(): Promise<void> {
    while (this.#canContinue()) {
      const inputs = await this.#receiveBatch();
      for (const input of inputs) await this.#sendOutputs(input);
      if (inputs.length > 0) await this.#confirm();
    }
  }

  #canContinue(): boolean {
    const { signal, program } = this.#options;
    return !signal.aborted && (program.job.usesFailover || !this.#isDisconnected);
  }

  async #receiveBatch(): Promise<string[]> {
    let size = this.#options.program.job.batchSize;
    let waitMs = pollMs;
    const inputs: string[] = [];
    while (inputs.length < size) {
      const { message } = await this.#call({ type: "receive", consumer: this.#name, waitMs });
      if (message === undefined) break;
      inputs.push(message);
      waitMs = Math.max(waitMs, batchWaitMs);
      if (await this.#options.onDelivery()) {
        size = Math.max(size, recoveryBatchSize);
        waitMs = recoveryWaitMs;
      }
    }
    return inputs;
  }

  async #sendOutputs(input: string): Promise<void> {
    const { interpreter, program } = this.#options;
    const { outputsByInput, resends: isResent, mode } = program.job;
    for (const output of outputsByInput[input] ?? []) {
      const step: Send = { type: "send", session: this.#name, ...output, input, isResent };
      while ((await interpreter.call(step)).error) {
        if (mode === "transacted" || !this.#canContinue()) throw new FailedStep();
        await sleep(retryMs);
      }
    }
  }

  async #confirm(): Promise<void> {
    const { interpreter, program } = this.#options;
    const session = this.#name;
    if (program.job.mode === "client") await this.#call({ type: "acknowledge", session });
    if (program.job.mode !== "transacted") return;
    const { error } = await interpreter.call({ type: "commit", session });
    if (!error) return;
    if (!error.includes("RolledBack")) throw new FailedStep();
  }

  async #call(step: Step & { readonly url?: string }): Promise<HistoryEvent> {
    const event = await this.#options.interpreter.call(step);
    if (event.error) throw new FailedStep();
    return event;
  }
}
