import { isFifoName } from "../../destination/fifo.ts";
import { RouteClaims, type RouteVerdict } from "../route-claims.ts";
import type { RunnerContext } from "./ports.ts";
import type { Session } from "./session.ts";
import { type Transfer, toRoute } from "./transfer.ts";

/** Claims a session's messages among the bridges that have the same target. */
export class SharedTarget {
  readonly #context: RunnerContext;
  readonly #session: Session;
  readonly #claims: RouteClaims;

  /** Returns `undefined` if the bridge does not share its target. */
  static create(context: RunnerContext, session: Session): SharedTarget | undefined {
    const { ends, host, settings } = context;
    const targetId = toRoute(ends).sharedTargetId;
    if (!ends.routeStore || targetId === undefined) return undefined;
    const claims = new RouteClaims({
      store: ends.routeStore,
      targetId,
      bridgeName: settings.name,
      mode: settings.qualityOfServiceMode,
      isDurableSubscriber: ends.source.kind === "topic" && settings.subscriptionName !== undefined,
      isFifoTarget: isFifoName(targetId),
      hash: host.hash,
      createAttemptId: () => host.createRandomId(),
    });
    return new SharedTarget(context, session, claims);
  }

  private constructor(context: RunnerContext, session: Session, claims: RouteClaims) {
    this.#context = context;
    this.#session = session;
    this.#claims = claims;
  }

  /** Groups messages by what the bridge must do with them. */
  async claim(transfers: readonly Transfer[]): Promise<Record<RouteVerdict, Transfer[]>> {
    const { ends, host } = this.#context;
    const verdicts = await this.#session.call("routeStore", () =>
      this.#claims.claim(listOrigins(transfers), host.now()),
    );
    const groups: Record<RouteVerdict, Transfer[]> = { send: [], drop: [], wait: [] };
    // Later messages would overtake one that waits. A FIFO target drops the duplicate itself.
    const canWait = !isFifoName(ends.target.address);
    for (const [index, transfer] of transfers.entries()) {
      const verdict = verdicts[index] ?? "wait";
      groups[verdict === "wait" && !canWait ? "send" : verdict].push(transfer);
    }
    return groups;
  }

  settle(transfers: readonly Transfer[]): Promise<void> {
    return this.#session.call("routeStore", () =>
      this.#claims.settle(listOrigins(transfers), this.#context.host.now()),
    );
  }
}

function listOrigins(transfers: readonly Transfer[]): string[] {
  return transfers.map(({ origin }) => origin);
}
