import type { Client, Handler } from "../../../../client/index.ts";
import { brokers } from "../../../combinations/network.ts";
import type { Broker } from "../../../combinations/plan.ts";
import { traceEvent } from "../../trace.ts";
import { type History, listFaults, listOutages } from "./history.ts";
import { flows, subscription } from "./network.ts";
import { jobSeconds } from "./rules/decisions.ts";
import { overlaps, track } from "./spans.ts";

interface Session {
  readonly broker: Broker;
  connection?: Client;
  isSubscribed?: true;
}

const retrySeconds = 5;
const moveRetrySeconds = 30;

/**
 * The process with the durable subscription, and the person who follows subscriptions.md, "When a
 * region fails". They start it at the standby that has replaced its failed broker, and at `us`
 * whenever that is promoted. After an end, they stop it at `eu`, and move the subscription. Two busy
 * feeds make that take ten minutes, so they start it at `us` as soon as the move reports progress. It
 * stays there in a rehearsal or a partition, unless a promotion that has not ended brought it there.
 * It is offline while its consumers stall.
 */
export class DurableSubscriber {
  readonly #history: History;
  readonly #connect: (broker: Broker) => Promise<Client>;
  readonly #createHandler: (broker: Broker) => Handler;
  readonly #moveBack: (onProgress: () => void) => Promise<void>;
  /** Undefined while it is stopped for the move. */
  #broker: Broker | undefined = "us";
  #needsMove = false;
  /** It has followed a promotion since the last end, and so follows each further one. */
  #isFollowing = false;
  #moveAt = 0;
  #session: Session | undefined;
  #retryAt = -Infinity;

  constructor(
    history: History,
    connect: (broker: Broker) => Promise<Client>,
    createHandler: (broker: Broker) => Handler,
    moveBack: (onProgress: () => void) => Promise<void>,
  ) {
    this.#moveBack = moveBack;
    this.#history = history;
    this.#connect = connect;
    this.#createHandler = createHandler;
  }

  get isAway(): boolean {
    return this.#broker !== "us" || this.#needsMove;
  }

  /** Starts, moves or stops the process. Call it every second. */
  update(now: number): void {
    const history = this.#history;
    this.#follow(now);
    const wanted = this.#broker;
    const isOnline = wanted && !overlaps(listFaults(history, wanted, "stall"), now);
    if (!isOnline || this.#session?.broker !== wanted) this.#stop();
    if (isOnline && !this.#session && now >= this.#retryAt) {
      this.#retryAt = now + retrySeconds;
      void this.#start(wanted);
    }
    if (this.#needsMove && now >= this.#moveAt) void this.#move(now);
    const { broker: current, isSubscribed = false } = this.#session ?? {};
    for (const broker of brokers)
      track(history.subscribed[broker], isSubscribed && broker === current, now);
  }

  #follow(now: number): void {
    const decision = this.#history.decisions.at(-1);
    if (decision?.kind === "promoted") {
      this.#needsMove = false;
      const outages = this.#broker && listOutages(this.#history, this.#broker);
      const mustMove =
        !outages || decision.broker === "us" || overlaps(outages, decision.at - jobSeconds, now);
      this.#isFollowing ||= mustMove && this.#broker !== decision.broker;
      if (this.#isFollowing) this.#broker = decision.broker;
      return;
    }
    this.#isFollowing = false;
    if (decision?.confirmedAt !== undefined && this.#broker === "eu") {
      this.#broker = undefined;
      this.#needsMove = true;
      this.#moveAt = Math.max(this.#moveAt, now + retrySeconds);
    }
  }

  /** Runs `durable move`. After a failure, `update` runs it again. */
  async #move(now: number): Promise<void> {
    const startedAt = Date.now();
    const move: History["moves"][number] = { from: now, to: Infinity };
    this.#history.moves.push(move);
    this.#moveAt = Infinity;
    const startAtTarget = (): void => {
      this.#broker ??= "us";
    };
    try {
      await this.#moveBack(startAtTarget);
      startAtTarget();
      this.#needsMove = false;
    } catch (error) {
      move.hasFailed = true;
      traceEvent(`subscriber: durable move: ${error}`);
    }
    move.to = now + (Date.now() - startedAt) / 1_000;
    this.#moveAt = move.to + moveRetrySeconds;
  }

  async #start(broker: Broker): Promise<void> {
    const session: Session = { broker };
    this.#session = session;
    const handle = this.#createHandler(session.broker);
    try {
      session.connection = await this.#connect(session.broker);
      if (this.#session !== session) return await session.connection.close();
      // Without its path, the handler takes a message to be from its own broker's queue.
      await session.connection.subscribeDurable(
        flows.reports.target,
        subscription.subscriptionName,
        (message) => handle({ text: message.text, recovery: message.recovery } as never),
      );
      session.isSubscribed = true;
    } catch (error) {
      traceEvent(`subscriber: ${session.broker}: ${error}`);
      if (this.#session === session) this.#stop();
    }
  }

  #stop(): void {
    this.#session?.connection?.close().catch((error) => traceEvent(`subscriber: ${error}`));
    this.#session = undefined;
  }
}
