import { createInterface } from "node:readline";
import { PassThrough } from "node:stream";
import { pathToFileURL } from "node:url";
import { Worker } from "node:worker_threads";
import type { RecordReport } from "../activity/deliveries.ts";
import type { InvocationContext } from "../lambda/invocation.ts";
import type { Observation } from "./call-observer.ts";
import type { LoadedSources } from "./sources.ts";
import { type WorkerMessage, type WorkerReply, workerProgramUrl } from "./worker-program.ts";

interface InstanceOptions {
  readonly file: string;
  readonly exportName: string;
  readonly assetFolder: string | undefined;
  readonly env: NodeJS.ProcessEnv;
  readonly timeoutSeconds: number;
  readonly allowedHosts: readonly string[] | undefined;
  /** Collects the modules that the instance loads. */
  readonly sources: LoadedSources | undefined;
  readonly onOutput: (line: string) => void;
  readonly onObservation: ((observation: Observation) => void) | undefined;
  readonly onCrash: (error: Error) => void;
  readonly onAwsHost: (host: string, refusal: string | undefined) => void;
}

/** Lambda allows ten seconds. A busy development machine can need more. */
const maxLoadSeconds = 60;

/**
 * One execution environment of an application's function. It is a worker thread, so it has its own
 * variables and modules, and a timeout or a drill can end it. It runs one invocation at a time.
 */
export class HandlerInstance {
  /** Once this is true, the next event needs a new instance. */
  hasExited = false;
  usesMiddleware = false;
  /** What the middleware has reported in the latest invocation. */
  reports: RecordReport[] = [];
  readonly #timeoutSeconds: number;
  readonly #worker: Worker;
  #reply = Promise.withResolvers<WorkerReply>();

  constructor(options: InstanceOptions) {
    const { env, sources, allowedHosts } = options;
    this.#timeoutSeconds = options.timeoutSeconds;
    const streams = { stdout: new PassThrough(), stderr: new PassThrough() };
    const unreadWrites = new Int32Array(new SharedArrayBuffer(4));
    const workerData = {
      url: pathToFileURL(options.file).href,
      name: options.exportName,
      assetFolder: options.assetFolder,
      reportsSources: sources !== undefined,
      allowedHosts,
      observes: options.onObservation !== undefined,
      unreadWrites,
    };
    this.#worker = new Worker(workerProgramUrl, { workerData, env })
      .on("message", (message: WorkerMessage) => {
        if (Array.isArray(message)) for (const location of message) sources?.add(location);
        else if ("awsHost" in message) options.onAwsHost(message.awsHost, message.refusal);
        else if ("observation" in message) options.onObservation?.(message.observation);
        else if ("report" in message) this.reports.push(message.report);
        else if ("usesMiddleware" in message) this.usesMiddleware = true;
        else if ("output" in message) {
          streams[message.stream].write(message.output);
          Atomics.sub(unreadWrites, 0, 1);
          Atomics.notify(unreadWrites, 0);
        } else this.#reply.resolve(message);
      })
      .on("error", (error: unknown) => {
        const uncaught = error instanceof Error ? error : new Error(String(error));
        options.onCrash(uncaught);
        void this.stop(uncaught);
      })
      .on("exit", (code) => void this.stop(new Error(`the handler exited with code ${code}`)));
    for (const stream of Object.values(streams)) {
      createInterface(stream).on("line", options.onOutput);
      this.#worker.on("exit", () => stream.end());
    }
  }

  /** Waits until the module has loaded, or rejects with the reason why it cannot. */
  async waitForLoad(): Promise<void> {
    const seconds = Math.max(maxLoadSeconds, this.#timeoutSeconds);
    const reply = await this.#waitForReply(1_000 * seconds, seconds);
    if (!("error" in reply)) return;
    await this.stop(reply.error);
    throw reply.error;
  }

  async invoke(
    event: unknown,
    { getRemainingTimeInMillis, ...context }: InvocationContext,
    traceHeader: string,
  ): Promise<unknown> {
    const remainingMs = getRemainingTimeInMillis();
    this.#reply = Promise.withResolvers();
    this.#worker.postMessage({ event, context, traceHeader, endsAt: Date.now() + remainingMs });
    const reply = await this.#waitForReply(remainingMs, this.#timeoutSeconds);
    if ("error" in reply) throw reply.error;
    return JSON.parse(reply.json ?? "null");
  }

  /** Ends the thread, even in an endless loop. A running invocation fails with `error`. */
  async stop(error: Error): Promise<void> {
    this.hasExited = true;
    this.#reply.resolve({ error });
    await this.#worker.terminate();
  }

  async #waitForReply(waitMs: number, limitSeconds: number): Promise<WorkerReply> {
    const expire = () => void this.stop(new Error(`timed out after ${limitSeconds} seconds`));
    const timer = setTimeout(expire, waitMs);
    return this.#reply.promise.finally(() => clearTimeout(timer));
  }
}
