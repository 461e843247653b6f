/** The cases of the part `busy`, in the order in which they run. */
export const caseNames = [
  "mix-folds",
  "mix-promotion",
  "queue",
  "topic",
  "ceilings",
  "fifo",
  "small",
  "replay",
] as const;
export type CaseName = (typeof caseNames)[number];

export interface BusyOptions {
  /** @default all */
  readonly cases?: readonly CaseName[] | undefined;
  /** The messages a second of the mix. @default the standby's ceiling */
  readonly rate?: number | undefined;
}
