import type { Budget } from "../../budget.ts";

const maxHeldMessages = 10_000;
const maxHeldBytes = 32 * 1_024 * 1_024;

/** The messages that a reader has not settled, or whose transaction has not ended. */
export interface Holding {
  count: number;
  bytes: number;
}

export function toHolding(messages: readonly { readonly bytes: number }[]): Holding {
  return { count: messages.length, bytes: messages.reduce((sum, { bytes }) => sum + bytes, 0) };
}

export function isFull({ count, bytes }: Holding): boolean {
  return count >= maxHeldMessages || bytes >= maxHeldBytes;
}

/** Whether more may be fetched. Other readers cannot starve one that holds nothing. */
export function hasRoom(holding: Holding, budget: Budget): boolean {
  return holding.count === 0 || !(isFull(holding) || budget.isSpent);
}

/** Returns how many more messages of the given size a reader has room for. */
export function countFitting(holding: Holding, budget: Budget, averageBytes: number): number {
  if (!hasRoom(holding, budget)) return 0;
  const freeBytes = Math.min(maxHeldBytes - holding.bytes, budget.freeBytes);
  const fittingCount = Math.max(1, Math.ceil(freeBytes / averageBytes));
  return Math.min(maxHeldMessages - holding.count, fittingCount);
}
