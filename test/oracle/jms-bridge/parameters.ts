import {
  createJmsBridge,
  type JmsBridgeOptions,
  type StandaloneBridge,
} from "../../../bridge/index.ts";
import { bridgeSettingsSchema } from "../../../core/jms-bridge/runner/settings.ts";
import type { Deviations, ParameterCase } from "./recording.ts";

/** Replays calls of Artemis's constructor and setters through `createJmsBridge` and `configure`. */
export function replayParameterCases(
  deviations: Deviations,
  cases: readonly ParameterCase[],
  bridge: StandaloneBridge,
  options: JmsBridgeOptions,
): void {
  const supplied: string[] = [];
  for (const { attribute, param = `set${attribute}`, value, result } of cases) {
    const actual = tryCall(() => {
      if (/^set[A-Z]/.test(param)) return callSetter(bridge, param, value);
      if (!param.startsWith("start()"))
        return createJmsBridge({ ...options, ...readArguments(param, value) });
      // Each of these cases supplies one more parameter than the one before.
      supplied.push(param);
      return createJmsBridge(keepSupplied(options, supplied.join()));
    });
    deviations.compare("parameter", `${param} = ${value}`, actual, result);
  }
}

export function callSetter(bridge: StandaloneBridge, setter: string, value: unknown): void {
  bridge.configure({ [toOptionName(setter.replace(/^set/, ""))]: value });
}

export function tryCall(call: () => unknown): "ok" | "exception" {
  try {
    call();
    return "ok";
  } catch (error) {
    if ((error as Error).name !== "BridgeConfigurationError") throw error;
    return "exception";
  }
}

/** Reads labels such as `failureRetryInterval (maxRetries 1)`. */
function readArguments(label: string, value: unknown): object {
  const pairs = [...label.matchAll(/(\w+) (-?\d+|null)\b/g)].map(([, name = "", text = ""]) => [
    toOptionName(name),
    JSON.parse(text),
  ]);
  const [, subject] = /(?:^|, )(\w+)(?: \(.*)?$/.exec(label) ?? [];
  return { ...Object.fromEntries(pairs), ...(subject && { [toOptionName(subject)]: value }) };
}

function keepSupplied(options: JmsBridgeOptions, supplied: string): JmsBridgeOptions {
  const kept = Object.entries(options).filter(([key]) =>
    key === "source" || key === "target"
      ? supplied.includes("destinations")
      : key === "name" || supplied.includes(key),
  );
  return Object.fromEntries(kept) as JmsBridgeOptions;
}

function toOptionName(name: string): string {
  const lowerCase = name.toLowerCase();
  const [, end] = /^(source|target)(cff|.*factory)$/.exec(lowerCase) ?? [];
  const keys = Object.keys(bridgeSettingsSchema.shape);
  return end ?? keys.find((key) => key.toLowerCase() === lowerCase) ?? name;
}
