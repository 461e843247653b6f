import { mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { limits } from "../limits.ts";
import { median } from "../median.ts";
import type { Figure } from "../model/figures.ts";
import { buildBundle } from "./bundle.ts";
import type { Sample } from "./instance.ts";
import {
  type DispatchSamples,
  type PromotionSamples,
  sampleDispatch,
  samplePromotion,
} from "./workloads.ts";

/** Measures the CPU time of the packaged functions, and derives the model's constants from it. */
export async function measureFunctions(log: (line: string) => void): Promise<Figure[]> {
  using folder = mkdtempDisposableSync(join(tmpdir(), "spanmq-bench-"));
  log("measuring the CPU of dispatch's bundle, beside the SQS SDK alone");
  const dispatch = await sampleDispatch({
    ours: await buildBundle("functions/dispatch.entry.ts", folder.path),
    sdk: await buildBundle("bench/functions/plain-sdk.entry.ts", folder.path),
  });
  log("measuring the CPU of the standby's bundle in a promotion");
  const promotion = await samplePromotion(
    await buildBundle("functions/standby.entry.ts", folder.path),
  );
  return [...describeDispatch(dispatch), ...deriveConstants(dispatch, promotion)];
}

function describeDispatch({ coldStarts, single, full, drains }: DispatchSamples): Figure[] {
  const compare = (
    what: string,
    getMs: (side: keyof typeof coldStarts) => number,
    limit: Pick<Figure, "atMost"> = {},
  ): Figure[] => [
    toFigure(what, getMs("ours")),
    toFigure(`${what}, with the SDK alone`, getMs("sdk")),
    {
      what: `${what}, relative to the SDK alone`,
      value: getMs("ours") / getMs("sdk"),
      unit: "times",
      ...limit,
    },
  ];
  return [
    ...compare("dispatch's init", (side) => median(coldStarts[side].map(({ initMs }) => initMs))),
    ...compare(
      "its first invocation",
      (side) => median(coldStarts[side].map(({ firstMs }) => firstMs)),
      { atMost: limits.firstInvocationToSdk },
    ),
    toFigure("a warm invocation with one message", getMean(single).cpuMs),
    toFigure("a warm invocation with ten messages", getMean(full).cpuMs),
    ...compare(
      "a drain, per message",
      (side) => getMean(drains[side]).cpuMs / getMean(drains[side]).sentMessages,
      { atMost: limits.drainCpuToSdk },
    ),
  ];
}

/**
 * Full and half batches move the same messages with different numbers of calls, which gives the
 * cost of a call. Each further constant is what the earlier ones leave unexplained.
 */
function deriveConstants(
  { single, full, drains }: DispatchSamples,
  { samples, ownMs }: PromotionSamples,
): Figure[] {
  const [sdk, halves] = [getMean(drains.sdk), getMean(drains.halves)];
  const callMs = (halves.cpuMs - sdk.cpuMs) / (halves.calls - sdk.calls);
  const getMessageMs = ({ cpuMs, calls, sentMessages }: Sample): number =>
    (cpuMs - calls * callMs) / sentMessages;
  const messageMs = getMessageMs(getMean(drains.ours));
  const batch = getMean([...single, ...full]);
  const invocationMs = batch.cpuMs - batch.calls * callMs - batch.sentMessages * messageMs;
  const promotion = getMean(samples);
  const restMs = promotion.cpuMs - invocationMs - ownMs / samples.length;
  return [
    toFigure("a promotion, per message", promotion.cpuMs / promotion.sentMessages),
    toFigure("for the model: a call", callMs),
    toFigure("for the model: a sent message", messageMs),
    toFigure("for the model: an invocation", invocationMs),
    toFigure(
      "for the model: a message that a standby sends",
      getMessageMs({ ...promotion, cpuMs: restMs }),
    ),
  ];
}

function getMean(samples: readonly Sample[]): Sample {
  const mean = (field: keyof Sample): number =>
    samples.reduce((sum, sample) => sum + sample[field], 0) / samples.length;
  return { cpuMs: mean("cpuMs"), calls: mean("calls"), sentMessages: mean("sentMessages") };
}

function toFigure(what: string, ms: number): Figure {
  return ms < 5 ? { what, value: 1_000 * ms, unit: "µs" } : { what, value: ms, unit: "ms" };
}
