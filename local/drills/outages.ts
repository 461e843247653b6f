import { EventEmitter, once } from "node:events";

export const outageServices = ["sqs", "sns", "dynamodb", "lambda", "s3", "ssm"] as const;
/** An AWS service that a drill can fail. */
export type OutageService = (typeof outageServices)[number];

export const outageModes = ["error", "hang"] as const;
/** `error` answers each call with HTTP 503. `hang` answers nothing until the outage ends. */
export type OutageMode = (typeof outageModes)[number];

/** Records which services of which regions a drill has failed. */
export class Outages {
  readonly #modes = new Map<string, OutageMode>();
  readonly #changes = new EventEmitter().setMaxListeners(0);

  fail(region: string, services: readonly OutageService[], mode: OutageMode): void {
    for (const service of services) this.#modes.set(`${region} ${service}`, mode);
    this.#changes.emit("fail", region);
    this.#changes.emit("change");
  }

  restore(region: string, services: readonly OutageService[]): void {
    for (const service of services) this.#modes.delete(`${region} ${service}`);
    this.#changes.emit("change");
  }

  restoreAll(): void {
    this.#modes.clear();
    this.#changes.emit("change");
  }

  /** Returns how a service fails, or undefined if it works. */
  findMode(region: string, service: string): OutageMode | undefined {
    return this.#modes.get(`${region} ${service}`);
  }

  isDown(region: string, service: OutageService): boolean {
    return this.findMode(region, service) !== undefined;
  }

  onFail(listener: (region: string) => void): void {
    this.#changes.on("fail", listener);
  }

  /** Resolves when `condition` no longer holds. Rejects if `signal` aborts first. */
  async waitWhile(condition: () => boolean, signal?: AbortSignal): Promise<void> {
    while (condition()) await once(this.#changes, "change", { signal });
  }
}
