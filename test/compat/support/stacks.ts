import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { App } from "aws-cdk-lib";
import type { startRuntime } from "../../../local/runtime.ts";
import { importFrom, requireCdk } from "./checkout.ts";
import { type ReleasedInput, toInputOf } from "./released-input.ts";

type Stack = Parameters<typeof startRuntime>[0][number];
type Resources = Stack["template"]["Resources"];

/** A broker's stack without the resources that invoke its functions. */
export interface IdleStack {
  readonly stack: Stack;
  /** The properties of the broker's custom resource, which was taken out. */
  readonly deployment: { readonly slice: string };
}

/** Synthesises an app without bundling its handlers. */
export async function synthesiseApp(
  checkout: string,
  addStacks: (app: App) => unknown,
): Promise<readonly Stack[]> {
  const outdir = mkdtempSync(join(tmpdir(), "spanmq-compat-"));
  try {
    const app = new (requireCdk(checkout).App)({
      outdir,
      analyticsReporting: false,
      context: {
        "aws:cdk:bundling-stacks": [],
        "@aws-cdk/core:enablePartitionLiterals": true,
        "spanmq:depthLagSeconds": 0,
      },
    });
    await addStacks(app);
    return app.synth().stacks.map(({ stackName, environment, template }) => ({
      name: stackName,
      region: environment.region,
      template,
    }));
  } finally {
    rmSync(outdir, { recursive: true });
  }
}

const synthesised = new Map<string, Promise<readonly Stack[]>>();

export async function synthesiseIdleStack(
  checkout: string,
  released: ReleasedInput,
  broker: string,
): Promise<IdleStack> {
  const { buildNetwork, readNetwork } = await importFrom(checkout, "infra/index.ts");
  const input = toInputOf(checkout, released);
  const key = JSON.stringify([checkout, input]);
  const stacks =
    synthesised.get(key) ?? synthesiseApp(checkout, (app) => buildNetwork(app, readNetwork(input)));
  synthesised.set(key, stacks);
  const stack = (await stacks).find(({ name }) => name.endsWith(`-${broker}`));
  if (!stack) throw new Error(`The network has no broker ${broker}.`);
  return removeTriggers(stack);
}

function removeTriggers(stack: Stack): IdleStack {
  const trigger = /^(AWS::Lambda::EventSourceMapping$|Custom::)/;
  const all = Object.entries(stack.template.Resources);
  const kept = new Map(all.filter(([, { Type }]) => !trigger.test(Type)));
  const Resources: Resources = {};
  for (const [logicalId, { Type, Properties = {}, Metadata = {}, DependsOn = [] }] of kept) {
    const dependencies = DependsOn.filter((dependency) => kept.has(dependency));
    Resources[logicalId] = { Type, Properties, Metadata, DependsOn: dependencies };
  }
  const custom = all.find(([, { Type }]) => Type === "Custom::SpanMQBroker")?.[1];
  return {
    stack: { ...stack, template: { Resources } },
    deployment: { ...custom?.Properties, slice: String(custom?.Properties.slice) },
  };
}
