import { connectAdmin } from "../../admin/index.ts";
import { createConnectionId } from "../../client/broker/context.ts";
import { openContext } from "../../client/broker/open-context.ts";
import { connect } from "../../client/index.ts";
import { getBrokerConfig, type Network } from "../../core/config/network.ts";
import { hasStandbys } from "../../core/config/standby.ts";
import { awsDepthLagMs } from "../../core/config/timing.ts";
import { buildPolicyDocument, type GrantSelection } from "../../infra/access/policy-document.ts";
import { getTopology } from "../../infra/config/topology.ts";
import { parseNetworkOrThrow } from "../../infra/network/read-network.ts";
import type { CheckedHandler } from "../../local/handlers/options.ts";
import type { Statement } from "../../local/iam/policy.ts";
import { listAccesses, type Tags } from "../../local/iam/requests.ts";
import { accountId as account, type HandlerModule } from "../../local/resources/resource-type.ts";
import { synthesise } from "../../local/synthesise.ts";
import { getRole } from "../support/iam/recorder.ts";
import { type Principal, ResourceRegistry } from "../support/iam/resources.ts";
import type { DepthLag } from "../support/memory/depth-lag.ts";
import { resolveResources } from "../support/template/deployed.ts";
import { createAwsError } from "../support/virtual-aws/messaging.ts";
import type { AccountOptions } from "../support/virtual-aws/running-account.ts";
import type { Call } from "../support/virtual-aws/sdk.ts";
import { startVirtualNetwork } from "../support/virtual-aws/virtual-network.ts";
import { regions } from "./network.ts";
import type { Broker } from "./plan.ts";

interface EnforcedOptions extends AccountOptions {
  /** Enforces the role of every function that has a name. By default, only that of control. */
  readonly enforcesNamedFunctions?: boolean;
}

interface GrantScope {
  readonly network: Network;
  /** Default: every broker. */
  readonly broker?: Broker;
}

/** The stacks as JSON, so that a test can change its copy. */
const synthesised = new Map<string, string>();

/**
 * Synthesises a network named `shop`, once in each process.
 *
 * @param depthLagSeconds Default: AWS's if the network can promote, and otherwise 0.
 */
export function prepareNetwork(
  input: object,
  handlers: readonly CheckedHandler[] = [],
  depthLagSeconds?: number,
) {
  const network = parseNetworkOrThrow({ network: "shop", ...input }, account);
  const canPromote = network.brokers.some(({ id }) => hasStandbys(getBrokerConfig(network, id)));
  const lagSeconds = depthLagSeconds ?? (canPromote ? awsDepthLagMs / 1_000 : 0);
  const key = JSON.stringify([network, lagSeconds, handlers]);
  const json =
    synthesised.get(key) ?? JSON.stringify(synthesise(network, {}, lagSeconds, handlers));
  synthesised.set(key, json);
  return { network, stacks: JSON.parse(json) as ReturnType<typeof synthesise> };
}

/** Runs a network in memory, where a call fails unless the caller's IAM policy allows it. */
export async function startEnforcedAccount(
  first: ReturnType<typeof prepareNetwork>,
  depthLag: DepthLag = {},
  applications: Record<string, HandlerModule> = {},
  { enforcesNamedFunctions, ...accountOptions }: EnforcedOptions = {},
) {
  const registry = new ResourceRegistry();
  const principals = new Map<string | undefined, Principal>();
  const calls: Call[] = [];
  let current = first.network;

  function enforce(call: Call): void {
    calls.push(call);
    const principal = principals.get(call.caller);
    // Such a session token is also the caller's `SenderId`.
    const session = call.caller?.startsWith("AROA") && { "aws:userid": call.caller };
    for (const access of principal ? listAccesses(call) : []) {
      if (call.operation === "UpdateEventSourceMapping") registerMapping(call, access.resource);
      const context = { ...access.context, ...session };
      const [denial] = registry.listDenials(principal as Principal, { ...access, context });
      if (denial) throw createAwsError("AccessDeniedException", denial);
    }
    registry.applyCall(call);
  }

  function registerMapping(call: Call, Resource: string): void {
    const listing = aws.perform({ ...call, operation: "ListTags", input: { Resource } });
    registry.addMapping(Resource, undefined, (listing as { Tags?: Tags }).Tags);
  }

  function registerPolicies({ network, stacks }: typeof first): void {
    current = network;
    for (const { name, region, template } of stacks) {
      const resolved = resolveResources(name, { account, region, resources: template.Resources });
      registry.addTemplate(resolved);
      for (const { properties } of resolved.ofType("AWS::Lambda::Function"))
        if (
          enforcesNamedFunctions
            ? properties.FunctionName
            : properties.FunctionName === `${name}-control`
        )
          principals.set(properties.FunctionName, getRole(properties.Role, [resolved]));
    }
  }

  /** The deployment function keeps its old grants, because CloudFormation deletes those last. */
  function deploy(next: typeof first): Promise<void> {
    const previous = new Map(principals);
    registerPolicies(next);
    for (const name of next.stacks.map((stack) => `${stack.name}-deployment`)) {
      const [before, after] = [previous.get(name), principals.get(name)];
      if (before && after)
        principals.set(name, { ...after, statements: [...before.statements, ...after.statements] });
    }
    return aws.deployNetwork(next.stacks);
  }

  /** Creates or updates a role, with what `spanmq policy` prints for the scope. */
  function grant(
    name: string,
    selection: GrantSelection,
    scope: GrantScope = { network: current },
  ) {
    const token = `AROA${name}:host`;
    principals.set(token, toPrincipal(name, listStatements(scope, selection)));
    const problems: Error[] = [];
    const onProblem = (problem: Error) => void problems.push(problem);
    function at(broker: Broker = "us") {
      const env = { ...aws.environmentFor(regions[broker]), AWS_SESSION_TOKEN: token };
      return { broker, region: regions[broker], env };
    }
    const options = { network: "shop", onProblem };
    return {
      token,
      problems,
      at,
      options,
      connect: (broker?: Broker) => connect({ ...options, ...at(broker), clientID: "app" }),
      connectAdmin: () => connectAdmin({ network: "shop", ...at() }),
      /** Names both brokers, while `connectAdmin` names only `us`. */
      connectAdminToPair: () => connectAdmin({ network: "shop", brokers: [at("us"), at("eu")] }),
      openContext: (broker?: Broker) =>
        openContext({ ...options, ...at(broker) }, createConnectionId(), onProblem),
    };
  }

  registerPolicies(first);
  const aws = await startVirtualNetwork(first.stacks, {
    applications,
    depthLag,
    observe: enforce,
    instantReads: true,
    ...accountOptions,
  });
  return { aws, calls, principals, registry, deploy, grant };
}

function toPrincipal(name: string, statements: readonly Statement[]): Principal {
  return { caller: { role: `arn:aws:iam::${account}:role/${name}` }, statements };
}

function listStatements({ network, broker }: GrantScope, selection: GrantSelection): Statement[] {
  return network.brokers.flatMap(({ id }) => {
    if (broker && id !== broker) return [];
    const topology = getTopology(getBrokerConfig(network, id), network.brokers);
    return buildPolicyDocument(topology, selection).Statement as Statement[];
  });
}
