import type { RateLimit } from "../shared/options.ts";

/** Lets at most `max` tasks start in any period of `perMs`, in the order of their arrival. */
export class RateLimiter {
  readonly #limit: RateLimit;
  readonly #onRoom: () => void;
  /** The starts within the last period, oldest first. */
  readonly #starts: number[] = [];
  readonly #waiting: (() => void)[] = [];
  #timer: NodeJS.Timeout | undefined;
  #runningCount = 0;
  #isStopped = false;

  /** @param onRoom Called whenever a start has left the period. */
  constructor({ max, perMs }: RateLimit, onRoom: () => void) {
    this.#limit = { max, perMs };
    this.#onRoom = onRoom;
  }

  /**
   * Returns how many more messages could start now.
   *
   * @param heldCount The consumer's unfinished messages. Those that have yet to start need room.
   */
  getRoom(heldCount: number): number {
    return this.#countFree() - Math.max(0, heldCount - this.#runningCount);
  }

  async run(task: () => unknown): Promise<unknown> {
    await new Promise<void>((resolve) => {
      this.#waiting.push(resolve);
      this.#startWaiting();
    });
    try {
      return await task();
    } finally {
      this.#runningCount -= 1;
    }
  }

  /** Lifts the limit, so that a closing consumer can return the waiting messages. */
  stop(): void {
    this.#isStopped = true;
    clearTimeout(this.#timer);
    this.#startWaiting();
  }

  #startWaiting(): void {
    const count = this.#isStopped ? this.#waiting.length : this.#countFree();
    for (const start of this.#waiting.splice(0, count)) {
      this.#starts.push(Date.now());
      this.#runningCount += 1;
      start();
    }
    this.#wakeAtNextExpiry();
  }

  #countFree(): number {
    const periodStart = Date.now() - this.#limit.perMs;
    while ((this.#starts[0] ?? Infinity) <= periodStart) this.#starts.shift();
    return this.#limit.max - this.#starts.length;
  }

  #wakeAtNextExpiry(): void {
    const [oldest] = this.#starts;
    if (oldest === undefined || this.#isStopped) return;
    this.#timer ??= setTimeout(
      () => {
        this.#timer = undefined;
        this.#startWaiting();
        this.#onRoom();
      },
      Math.max(0, oldest + this.#limit.perMs - Date.now()),
    );
  }
}
