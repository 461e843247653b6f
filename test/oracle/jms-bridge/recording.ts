// The parts of the Artemis recordings that the replay reads. ../README.md describes the format.

import { isDeepStrictEqual } from "node:util";
import type { BridgeSettings } from "../../../bridge/index.ts";

export interface RecordedValue {
  readonly type: string;
  readonly value: unknown;
}

export interface RecordedMessage {
  readonly n: number;
  readonly type: string;
  readonly body: unknown;
  readonly persistent?: boolean;
  readonly timeToLive?: number;
  readonly deliveryDelay?: number;
  readonly JMSPriority?: number;
  readonly JMSDeliveryMode?: string;
  readonly JMSCorrelationID?: string | null;
  readonly JMSReplyTo?: string | null;
  readonly JMSType?: string | null;
  readonly messageIDSameAsSource?: boolean;
  readonly properties?: Readonly<Record<string, RecordedValue>>;
  readonly headers?: Partial<RecordedMessage> & {
    readonly JMSMessageID: { readonly sameAsSource: boolean };
    readonly JMSExpiration: { readonly set?: boolean; readonly minusSourceExpirationMs?: number };
  };
  readonly idList?: { readonly parts: readonly string[] } | null;
}

export interface RecordedEnd {
  readonly server: string;
  readonly type: string;
  readonly name: string;
}

export interface RecordedConfig extends Partial<BridgeSettings> {
  readonly source: RecordedEnd;
  readonly target: RecordedEnd;
  readonly sourcePassword?: string | null;
  readonly targetPassword?: string | null;
  readonly useMaskedPassword?: boolean;
  readonly sameConnectionFactoryFactory?: boolean;
  readonly transactionManagerSet?: boolean;
}

export interface RecordedState {
  readonly isStarted: boolean;
  readonly isPaused: boolean;
  readonly isFailed: boolean;
  readonly messageCount: number;
}

/** An action or a timeline entry. */
export interface Step {
  readonly op: string;
  readonly t: number;
  readonly i?: number;
  readonly afterAction?: number;
  readonly result?: string;
  readonly server?: string;
  readonly value?: string;
  readonly from?: string;
  readonly to?: string;
  readonly ms?: number;
  readonly hop?: number;
  readonly addMessageIDInHeader?: boolean;
  readonly range?: readonly [number, number];
  readonly messages?: readonly RecordedMessage[];
  readonly label?: string;
  readonly point?: string;
  readonly state?: string;
  readonly reached?: boolean;
  readonly targetCount?: number;
  readonly timeoutMs?: number;
  readonly elapsedMs?: number;
  readonly timingClass?: string;
  readonly source?: { readonly messageCount?: number };
  readonly target?: {
    readonly n?: readonly number[];
    readonly received?: number;
    readonly messageCount?: number;
  };
  readonly bridge?: RecordedState;
  readonly attempts?: number;
  readonly factoryCalls?: number;
  readonly targetConnectionFactoryFactory?: number;
}

export const places = [
  "deliveredOrder",
  "leftAtSource",
  "inSourceDLQ",
  "inSourceExpiryQueue",
  "inTargetExpiryQueue",
  "nowhere",
] as const;
export type Summary = Readonly<Record<(typeof places)[number], readonly number[]>>;

export interface ParameterCase {
  readonly param?: string;
  readonly attribute?: string;
  readonly value: unknown;
  readonly result: string;
}

export interface BridgeScenario {
  readonly name: string;
  readonly about: string;
  readonly config: RecordedConfig;
  readonly setup?: { readonly securityEnabled: boolean };
  readonly faultPoints?: readonly { readonly at: string; readonly do: string }[];
  readonly action: readonly Step[];
  readonly observed: {
    readonly timeline?: readonly Step[];
    readonly summary?: Partial<Summary>;
    readonly targetMessages?: readonly RecordedMessage[];
    readonly hops?: readonly { readonly hop: number; readonly messages: RecordedMessage[] }[];
    readonly cases?: readonly ParameterCase[];
    readonly answerCorrelatesToOriginalID?: boolean;
  };
  readonly runs?: { readonly otherOutcomes?: readonly { readonly summary?: Partial<Summary> }[] };
}

export interface Deviation {
  /** `progress` is a queue's content on the way, and `summary` is where each message ended up. */
  readonly about:
    | "command"
    | "state"
    | "progress"
    | "counter"
    | "timing"
    | "attempts"
    | "summary"
    | "message"
    | "id-list"
    | "parameter";
  readonly where: string;
  readonly actual: unknown;
  readonly recorded: unknown;
}

export class Deviations {
  readonly list: Deviation[] = [];

  compare(about: Deviation["about"], where: string, actual: unknown, recorded: unknown): void {
    if (recorded !== undefined && !isDeepStrictEqual(actual, recorded))
      this.list.push({ about, where, actual, recorded });
  }
}
