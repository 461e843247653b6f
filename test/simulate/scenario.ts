import type { NetworkInput } from "../../core/config/define-network.ts";
import type { DepthLag } from "../support/memory/depth-lag.ts";
import type { SendTimeout } from "../support/simulator/disturbance.ts";
import type { FaultName } from "./faults.ts";
import type { Properties } from "./model/selectors.ts";

/** One action in a scenario. A step that does not apply, such as leaving twice, has no effect. */
export type Step =
  /** A client with one consumer connects. */
  | {
      readonly step: "consume";
      readonly who: string;
      readonly at: string;
      readonly destination: string;
      readonly priority?: number;
      readonly prefetchSize?: number;
      readonly selector?: string;
      readonly noLocal?: true;
      /** Creates a durable subscription, which lasts until it is unsubscribed. */
      readonly durable?: true;
    }
  | { readonly step: "leave" | "fall silent" | "wake"; readonly who: string }
  /** Applies to a durable subscriber that has disconnected. */
  | { readonly step: "return" | "unsubscribe"; readonly who: string }
  /** Sends through the ingress or, with `direct`, straight to the queue or topic if it exists. */
  | {
      readonly step: "send";
      readonly at: string;
      readonly destination: string;
      readonly count: number;
      readonly direct?: true;
      /** Message properties, sent with the SpanMQ client. A plain producer sets none. */
      readonly about?: Properties;
      /** The FIFO message group. */
      readonly group?: string;
      /** The consumer whose connection sends the message, if it is connected. */
      readonly by?: string;
    }
  | { readonly step: "cut" | "heal"; readonly between: readonly [string, string] }
  /** Makes sends go unanswered. Omit `silence` to restore responses. */
  | {
      readonly step: "hush";
      readonly from: string;
      readonly to: string;
      readonly silence?: SendTimeout;
    }
  | { readonly step: "start" | "stop"; readonly at: string; readonly connector: string }
  | { readonly step: "wait"; readonly seconds: number };

/** A serialisable scenario. Every run of it gives the same result. */
export interface Scenario {
  /** Determines which calls the faults hit. */
  readonly seed: number;
  readonly network: NetworkInput;
  readonly faults: readonly FaultName[];
  /** Whether faults start at the first deployment, instead of after the network first converges. */
  readonly faultsFromTheStart: boolean;
  readonly subscriptionLagMs: number;
  readonly depthLag?: DepthLag;
  /** Setup steps. */
  readonly before: readonly Step[];
  readonly steps: readonly Step[];
  /** Messages to send once each after recovery. */
  readonly quietSends: readonly {
    readonly at: string;
    readonly destination: string;
    readonly about?: Properties;
  }[];
}
