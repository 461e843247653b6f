import { afterAll, vi } from "vitest";

// The quick tests share a process, so a file must not leave its fakes to the next one.
afterAll(() => {
  vi.useRealTimers();
  vi.restoreAllMocks();
  vi.unstubAllEnvs();
  vi.unstubAllGlobals();
});
