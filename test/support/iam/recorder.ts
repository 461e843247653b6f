import type { ListEventSourceMappingsResponse } from "@aws-sdk/client-lambda";
import { SQSClient } from "@aws-sdk/client-sqs";
import type { Environment } from "../../../local/lambda/functions.ts";
import type { startStack } from "../../../local/running-stack.ts";
import { accountId } from "../../../local/template/resource-type.ts";
import { type ResolvedTemplate, resolveResources } from "../template/deployed.ts";
import type { Caller } from "../template/policy.ts";
import { reportDenial } from "./denials.ts";
import { type Access, getResourceArn, listAccesses, type SdkCall } from "./requests.ts";
import { type Principal, ResourceRegistry } from "./resources.ts";

export interface RecordedAccess extends Access {
  readonly caller: Caller;
}

interface Session {
  readonly region: string;
  /** Undefined for a test's own calls, which set up and inspect the network. */
  readonly principal: Principal | undefined;
}

const sns: Principal = { caller: { service: "sns.amazonaws.com" }, statements: [] };
const registry = new ResourceRegistry();
const templates: ResolvedTemplate[] = [];
const principalsByToken = new Map<string, Principal>();
const sessions = new WeakMap<SQSClient, Promise<Session>>();
const recorded = new Map<string, RecordedAccess>();

/** Wraps `startStack`, so that each call of a broker's functions is checked against their roles. */
export function recordStacks(start: typeof startStack): typeof startStack {
  interceptSdkCalls();
  return (stack, aws, options) => {
    if (!stack.name.startsWith("spanmq-")) return start(stack, aws, options);
    const template = resolveResources(stack.name, {
      account: accountId,
      region: stack.region,
      resources: stack.template.Resources,
    });
    templates.push(template);
    registry.addTemplate(template);
    checkEventSources(template);
    return start(stack, aws, {
      ...options,
      async load(entry) {
        const module = await options.load(entry);
        return {
          create(env, host) {
            const role = getFunctionRole(template, env.AWS_LAMBDA_FUNCTION_NAME ?? "");
            return module.create({ ...env, ...createSession(role) }, host);
          },
        };
      },
    });
  };
}

/** Returns the environment variable that attributes an SDK client's calls to a principal. */
export function createSession(principal: Principal): Environment {
  const token = `session-${principalsByToken.size}`;
  principalsByToken.set(token, principal);
  return { AWS_SESSION_TOKEN: token };
}

/** Returns a role with the policies that stacks attach to it. Defaults to the running stacks. */
export function getRole(arn: string, stacks: readonly ResolvedTemplate[] = templates): Principal {
  const name = arn.split("/").at(-1) ?? "";
  return {
    caller: { role: arn },
    statements: stacks.flatMap((stack) => stack.identityPolicy(name)),
  };
}

/** Lists the distinct accesses of this test file so far. */
export function listRecordedAccesses(): RecordedAccess[] {
  return [...recorded.values()];
}

function getFunctionRole(template: ResolvedTemplate, name: string): Principal {
  return getRole(template.named("AWS::Lambda::Function", "FunctionName", name).properties.Role, [
    template,
  ]);
}

/** Lambda polls a queue with the function's role. */
function checkEventSources(template: ResolvedTemplate): void {
  for (const { properties } of template.ofType("AWS::Lambda::EventSourceMapping")) {
    const role = getFunctionRole(template, properties.FunctionName);
    for (const action of ["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"])
      checkAccess(role, { action, resource: properties.EventSourceArn });
  }
}

/** All SDK clients inherit `send` from one class. Calls are observed, and never delayed. */
function interceptSdkCalls(): void {
  const base = Object.getPrototypeOf(SQSClient.prototype);
  const { send } = base;
  base.send = function (this: SQSClient, command: { input: object }, ...rest: unknown[]) {
    const response = send.call(this, command, ...rest);
    observeCall(this, command, response).catch((error) =>
      reportDenial(`could not check a call: ${error}`),
    );
    return response;
  };
}

async function observeCall(
  client: SQSClient,
  command: { input: object },
  response: Promise<ListEventSourceMappingsResponse>,
): Promise<void> {
  const session = sessions.get(client) ?? readSession(client);
  sessions.set(client, session);
  const { region, principal } = await session;
  const call = {
    service: client.config.serviceId.toLowerCase().replaceAll(" ", ""),
    operation: command.constructor.name.replace(/Command$/, ""),
    region,
    input: command.input,
  };
  if (principal) checkCall(principal, call);
  registry.applyCall(call);
  if (call.operation !== "ListEventSourceMappings") return;
  // A direct callback runs before the caller's next call is checked. The caller handles errors.
  await response.then(
    (listing) => recordMappings(call, listing),
    () => {},
  );
}

/** The emulator can omit `FunctionArn`. The request then supplies it, if it names a function. */
function recordMappings(call: SdkCall, listing: ListEventSourceMappingsResponse): void {
  for (const { UUID, FunctionArn } of listing.EventSourceMappings ?? []) {
    if (!FunctionArn && !call.input.FunctionName) continue;
    registry.addMapping(
      getResourceArn({ ...call, operation: "GetEventSourceMapping", input: { UUID } }),
      FunctionArn ?? getResourceArn({ ...call, operation: "GetFunction" }),
    );
  }
}

async function readSession({ config }: SQSClient): Promise<Session> {
  try {
    const { sessionToken = "" } = await config.credentials();
    return { region: await config.region(), principal: principalsByToken.get(sessionToken) };
  } catch {
    // The call itself fails for the missing credentials or region.
    return { region: "", principal: undefined };
  }
}

function checkCall(principal: Principal, call: SdkCall): void {
  for (const access of listAccesses(call)) checkAccess(principal, access);
  if (call.operation !== "Subscribe") return;
  // SNS must be able to send to the subscribed queue and to the subscription's dead-letter queue.
  const { TopicArn, Endpoint, Attributes } = call.input;
  const { deadLetterTargetArn } = JSON.parse(Attributes?.RedrivePolicy ?? "{}");
  const context = { "aws:SourceArn": TopicArn };
  for (const resource of [Endpoint, deadLetterTargetArn])
    if (registry.has(resource)) checkAccess(sns, { action: "sqs:SendMessage", resource, context });
}

function checkAccess(principal: Principal, access: Access): void {
  const entry = { ...access, caller: principal.caller };
  recorded.set(JSON.stringify(entry), entry);
  for (const denial of registry.listDenials(principal, access)) reportDenial(denial);
}
