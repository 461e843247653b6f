import type { Plan } from "../../core/routing/plan.ts";
import type { PlanFormat } from "./audit.ts";

/** Each action as the audit table spells it. Stored claims outlive an upgrade. */
const storedActions = {
  send: "hand-over",
  "fan-out": "fan-out",
  park: "park",
  hold: "rest",
  drop: "drop",
  "dead-letter": "dead-letter",
  retry: "later",
} as const satisfies Record<Plan["action"], string>;

/** A plan as the audit table stores it. */
export type StoredPlan = WithStoredAction<Plan>;

type WithStoredAction<P> = P extends Plan
  ? { readonly plan: (typeof storedActions)[P["action"]] } & Omit<P, "action" | "reason"> & {
        readonly reason: StoredReason<P["reason"]>;
      }
  : never;

type StoredReason<Reason> = Reason extends "renewal" ? "sent-anew" : Reason;

const actions = new Map(Object.entries(storedActions).map(([action, stored]) => [stored, action]));

export const planFormat: PlanFormat = {
  stringify: ({ action, ...fields }: Plan) => {
    const reason = fields.reason === "renewal" ? "sent-anew" : fields.reason;
    return JSON.stringify({ plan: storedActions[action], ...fields, reason });
  },
  parse(text) {
    const { plan, ...fields }: StoredPlan = JSON.parse(text);
    const reason = fields.reason === "sent-anew" ? "renewal" : fields.reason;
    return { action: actions.get(plan), ...fields, reason };
  },
};
