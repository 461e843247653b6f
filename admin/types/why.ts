import type { PropertyInput } from "../../client/internal.ts";
import type { FlowCause } from "../../core/explain/cause.ts";
import type { UnreachableBroker } from "./status.ts";

export type { FlowCause, FlowCauseCode } from "../../core/explain/cause.ts";

/** Describes the messages whose route `why` explains. */
export interface WhyRequest {
  /** One queue or topic. A bare name is a queue. */
  readonly destination: string;
  /** The broker at which the messages are sent, or are waiting. */
  readonly from: string;
  /** The broker that the messages should reach. @default every broker that has a consumer */
  readonly to?: string | undefined;
  /** The message's properties. Without them, selectors are listed but not tested. */
  readonly properties?: Readonly<Record<string, PropertyInput>> | undefined;
  /** The brokers that the message passed through before `from`, in order. @default none */
  readonly visited?: readonly string[] | undefined;
  /**
   * Explains a message that waits in the queue at `from`. Like a browse, this receives it.
   * @default false
   */
  readonly peek?: boolean | undefined;
}

/** Says whether a destination's messages reach their consumers, and what stops them. */
export interface FlowExplanation {
  readonly destination: string;
  readonly from: string;
  readonly to?: string;
  /** `file` assumes healthy links, and a consumer at each broker that declares none. */
  readonly basis: "live" | "file";
  /** True if every route flows. */
  readonly flows: boolean;
  readonly summary: string;
  readonly routes: readonly FlowRoute[];
  readonly unreachable: readonly UnreachableBroker[];
}

/** A working path to one broker, or else the path that needs the fewest changes. */
export interface FlowRoute {
  readonly to: string;
  /**
   * The brokers in order, including both ends. Empty if no links lead there. It starts at a
   * neighbour of `from` if earlier messages are stuck there.
   */
  readonly path: readonly string[];
  readonly flows: boolean;
  readonly causes: readonly FlowCause[];
  /** Set if a topic's events take this route in a subscription. It names that queue. */
  readonly subscription?: string;
}
