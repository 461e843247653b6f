import { PerformanceObserver } from "node:perf_hooks";
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";

const youngGenerationBytes = 8 * 2 ** 20;

/** Sets V8's garbage collection for a process that runs a bridge or a gateway. */
export function tuneHeap(): void {
  limitHeapGrowth();
  keepOptimizedCode();
  allowYoungGeneration(youngGenerationBytes);
}

/**
 * A bridge or gateway holds little data but allocates quickly, so V8 would keep about 100 MB of
 * garbage on a large machine. These flags make it collect sooner. They do not cap the heap.
 */
export function limitHeapGrowth(): void {
  setFlagsFromString("--semi-space-growth-factor=1");
  setFlagsFromString("--heap-growing-percent=50");
}

/**
 * Keeps optimized code through the full collections that `limitHeapGrowth` makes frequent. V8 would
 * forget the shapes of short-lived objects after two of them, and compile the AMQP codec again.
 */
function keepOptimizedCode(): void {
  setFlagsFromString("--retain-maps-for-n-gc=1000");
}

/**
 * Lets the young generation grow to `maxBytes`, after `limitHeapGrowth`. V8 shrinks it to 1 MB in
 * a quiet period. At that size, each message in flight outlives it and needs a full collection.
 * `--max-semi-space-size` would do the same, but has no effect once the process has started.
 */
export function allowYoungGeneration(maxBytes: number): void {
  new PerformanceObserver(() => {
    const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space");
    if (!young) return;
    const canDouble = 2 * (young.space_used_size + young.space_available_size) <= maxBytes;
    setFlagsFromString(`--semi-space-growth-factor=${canDouble ? 2 : 1}`);
  }).observe({ entryTypes: ["gc"] });
}
