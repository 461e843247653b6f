import { onTestFinished, vi } from "vitest";

/**
 * Replaces the clock until the test ends. The new clock advances in small steps, so a pause of the
 * process does not use up a timeout. Concurrent tests cannot use it, because the clock is global.
 */
export function useSteppingClock(): void {
  vi.useFakeTimers({ toFake: ["Date", "setTimeout", "clearTimeout"], shouldAdvanceTime: true });
  onTestFinished(() => void vi.useRealTimers());
}
