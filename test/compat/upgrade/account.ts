// A virtual account with enforced IAM policies, to which an earlier release has been deployed.

import type { Clock } from "@sinonjs/fake-timers";
import { toRowKey } from "../../../aws/dynamodb/rows.ts";
import type { BrokerRecord } from "../../../core/model/records.ts";
import type { GrantSelection } from "../../../infra/access/policy-document.ts";
import type { CheckedHandler } from "../../../local/handlers/options.ts";
import type { Statement } from "../../../local/iam/policy.ts";
import { accountId, buildArn, type HandlerModule } from "../../../local/resources/resource-type.ts";
import type { Stack } from "../../../local/template/template.ts";
import { startEnforcedAccount } from "../../combinations/enforced-account.ts";
import { getRole } from "../../support/iam/recorder.ts";
import { resolveResources } from "../../support/template/deployed.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import type { Input } from "../../support/virtual-aws/tables.ts";
import { currentCheckout, importFrom } from "../support/checkout.ts";
import { type Broker, regions } from "../support/queues.ts";
import { type ReleasedInput, toInputOf } from "../support/released-input.ts";

export type UpgradeAccount = Awaited<ReturnType<typeof deployRelease>>;
type Variables = Readonly<Record<string, string>>;

/** What happens during a stack's update. If a step throws, CloudFormation rolls the stack back. */
interface UpdateSteps {
  /** The functions have the new code, and the table still has the old configuration. */
  beforeConfiguration?(): Promise<unknown>;
  /** The table has the new configuration. */
  beforeGuard?(): Promise<unknown>;
  /** The stack's last resource has run. */
  afterGuard?(): Promise<unknown>;
}

/** An application's functions in the brokers' stacks. */
export interface StackFunctions {
  readonly declared: readonly CheckedHandler[];
  /** Returns the code that a deployment of this checkout gives them. */
  load(checkout: string): Promise<Record<string, HandlerModule>>;
}

const guard = "SpanMQGuard";
/** Stands for what can fail after the guard, such as a rollback trigger. */
const lastResource = "LastResource";

/** @param variables Added to the environment of every function, in each release. */
export async function deployRelease(
  releasedCheckout: string,
  input: ReleasedInput,
  variables: Variables = {},
  functions?: StackFunctions,
) {
  const released = await prepareVersion(releasedCheckout, input, variables, functions);
  const versions = new Map([[releasedCheckout, released]]);
  const deployed: Record<Broker, string> = { us: releasedCheckout, eu: releasedCheckout };
  const account = await startEnforcedAccount(released, {}, released.handlers, {
    enforcesNamedFunctions: true,
  });
  const { aws, principals, registry } = account;

  async function loadVersion(checkout: string) {
    const version =
      versions.get(checkout) ?? (await prepareVersion(checkout, input, variables, functions));
    versions.set(checkout, version);
    return version;
  }

  function enforceRoles({ name, region, template }: Stack): void {
    const resources = template.Resources;
    const resolved = resolveResources(name, { account: accountId, region, resources });
    registry.addTemplate(resolved);
    for (const { properties } of resolved.ofType("AWS::Lambda::Function"))
      if (properties.FunctionName)
        principals.set(properties.FunctionName, getRole(properties.Role, [resolved]));
  }

  /** The virtual CloudFormation skips the guard, because it changes nothing for a new broker. */
  async function updateGuard({ name, region, template }: Stack): Promise<void> {
    const properties = template.Resources[guard]?.Properties;
    await aws.invoke(buildArn("lambda", region, `function:${name}-deployment`), {
      ResourceType: "Custom::SpanMQGuard",
      RequestType: "Update",
      ResourceProperties: properties,
      OldResourceProperties: properties,
    });
  }

  async function upgrade(
    broker: Broker,
    steps: UpdateSteps = {},
    checkout = currentCheckout,
  ): Promise<void> {
    const { stacks, handlers } = await loadVersion(checkout);
    const stack = findStack(stacks, broker);
    const { Resources } = stack.template;
    const DependsOn = Object.keys(Resources);
    const last = { Type: "AWS::SQS::Queue", Properties: {}, Metadata: { checkout }, DependsOn };
    const template = { Resources: { ...Resources, [lastResource]: last } };
    let hasGuardRun = false;
    enforceRoles(stack);
    try {
      // As in CloudFormation, a step runs only if its resource has changed.
      await aws.deploy({ ...stack, template }, handlers, async (id) => {
        if (Resources[id]?.Type === "Custom::SpanMQBroker") await steps.beforeConfiguration?.();
        if (id === lastResource) await steps.afterGuard?.();
        if (id !== guard) return;
        await steps.beforeGuard?.();
        hasGuardRun = true;
        await updateGuard(stack);
      });
      deployed[broker] = checkout;
    } catch (error) {
      const stable = findStack((await loadVersion(deployed[broker])).stacks, broker);
      enforceRoles(stable);
      if (hasGuardRun) await updateGuard(stable);
      throw error;
    }
  }

  /** Gives a role what the checkout's `spanmq policy` prints. */
  async function grant(checkout: string, name: string, selection: GrantSelection) {
    const { getBrokerConfig } = await importFrom(checkout, "core/config/network.ts");
    const { getTopology } = await importFrom(checkout, "infra/config/topology.ts");
    const { buildPolicyDocument } = await importFrom(checkout, "infra/access/policy-document.ts");
    const { network } = await loadVersion(checkout);
    const statements = network.brokers.flatMap(({ id }) => {
      const topology = getTopology(getBrokerConfig(network, id), network.brokers);
      return buildPolicyDocument(topology, selection).Statement as Statement[];
    });
    const role = account.grant(name, {});
    principals.set(role.token, {
      caller: { role: `arn:aws:iam::${accountId}:role/${name}` },
      statements,
    });
    return role;
  }

  function readRecord(broker: Broker): BrokerRecord {
    const TableName = `spanmq-${input.network}-${broker}-sys-brain`;
    const read = { TableName, Key: toRowKey("broker", "", "broker") };
    const call = {
      service: "dynamodb",
      operation: "GetItem",
      region: regions[broker],
      input: read,
    };
    const { slice, ...fields } = JSON.parse((aws.perform(call) as Input).Item.v.S);
    return { ...fields, config: slice };
  }

  /** Loses `us`, and promotes `eu` with the admin API of the release that runs there. */
  async function failOver(): Promise<void> {
    const { connectAdmin } = await importFrom(deployed.eu, "admin/index.ts");
    const operator = await grant(deployed.eu, "operator", { operate: true });
    aws.fail(regions.us, "error");
    const admin = await connectAdmin({ network: input.network, ...operator.at("eu") });
    await admin.promote({ from: "us", to: "eu" });
  }

  return { aws, calls: account.calls, deployed, upgrade, grant, readRecord, failOver };
}

/** Moves the clock, and lets the brokers' schedules run a few times. */
export async function skip(ms: number): Promise<void> {
  (Date as unknown as { clock: Clock }).clock.setSystemTime(Date.now() + ms);
  await sleep(240_000);
}

async function prepareVersion(
  checkout: string,
  input: ReleasedInput,
  variables: Variables,
  functions?: StackFunctions,
) {
  const { parseNetworkOrThrow } = await importFrom(checkout, "infra/network/read-network.ts");
  const { synthesise } = await importFrom(checkout, "local/synthesise.ts");
  const network = parseNetworkOrThrow(toInputOf(checkout, input), accountId);
  const stacks = synthesise(network, {}, 0, functions?.declared);
  const handlers = await loadHandlers(checkout, stacks, variables, await functions?.load(checkout));
  return { network, stacks, handlers };
}

async function loadHandlers(
  checkout: string,
  stacks: readonly Stack[],
  variables: Variables,
  applications: Record<string, HandlerModule> = {},
): Promise<Record<string, HandlerModule>> {
  const { loadHandler } = await importFrom(checkout, "local/load-handler.ts");
  const handlers = { ...applications };
  for (const { Metadata } of stacks.flatMap(({ template }) => Object.values(template.Resources))) {
    const entry = Metadata["spanmq:entry"];
    if (typeof entry !== "string" || entry in handlers) continue;
    const { create } = await loadHandler(entry);
    handlers[entry] = { create: (env) => create({ ...env, ...variables }) };
  }
  return handlers;
}

function findStack(stacks: readonly Stack[], broker: Broker): Stack {
  return stacks.find(({ name }) => name.endsWith(`-${broker}`)) as Stack;
}
