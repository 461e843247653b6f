import type { ListEventSourceMappingsResponse } from "@aws-sdk/client-lambda";
import { SQSClient } from "@aws-sdk/client-sqs";
import type { SdkCall } from "../../../local/iam/requests.ts";
import type { startStack } from "../../../local/running-stack.ts";
import type { Stack } from "../../../local/template/template.ts";
import type { Principal } from "./resources.ts";

/**
 * The role for calls of SpanMQ's own code that carry no session token. `local` is for a command
 * that is an operator and also runs gateways.
 */
export type DefaultRole = "application" | "operator" | "local";

/** Plain data, so that a child process can pass it to the test. */
export type Observation =
  | { readonly stack: Stack }
  | { readonly principal: Principal; readonly token: string }
  | { readonly call: SdkCall; readonly token: string | undefined }
  | { readonly call: SdkCall; readonly listing: ListEventSourceMappingsResponse };

export type Report = (observation: Observation) => void;

/** Wraps `startStack` to report each broker. A broker function's token is its name. */
export function observeStacks(start: typeof startStack, report: Report): typeof startStack {
  return (stack, aws, options) => {
    if (!stack.name.startsWith("spanmq-")) return start(stack, aws, options);
    report({ stack });
    return start(stack, aws, {
      ...options,
      async load(entry) {
        const module = await options.load(entry);
        return {
          create: (env, host) =>
            module.create({ ...env, AWS_SESSION_TOKEN: env.AWS_LAMBDA_FUNCTION_NAME ?? "" }, host),
        };
      },
    });
  };
}

/** All SDK clients inherit `send` from one class. Calls are observed, and never delayed. */
export function observeSdkCalls(defaultRole: DefaultRole, report: Report): void {
  const sessions = new WeakMap<SQSClient, ReturnType<typeof readSession>>();
  async function observe(
    client: SQSClient,
    command: { input: object },
    response: Promise<ListEventSourceMappingsResponse>,
  ): Promise<void> {
    const session = sessions.get(client) ?? readSession(client, defaultRole);
    sessions.set(client, session);
    const { region, token } = await session;
    const call = {
      service: client.config.serviceId.toLowerCase().replaceAll(" ", ""),
      operation: command.constructor.name.replace(/Command$/, ""),
      region,
      input: command.input,
    };
    report({ call, token });
    if (call.operation !== "ListEventSourceMappings") return;
    // A direct callback runs before the caller's next call is checked. The caller handles errors.
    await response.then(
      (listing) => report({ call, listing }),
      () => {},
    );
  }
  const base = Object.getPrototypeOf(SQSClient.prototype);
  const { send } = base;
  base.send = function (this: SQSClient, command: { input: object }, ...rest: unknown[]) {
    const response = send.call(this, command, ...rest);
    void observe(this, command, response);
    return response;
  };
}

/** The token is undefined for a test's own clients, which set up and inspect the network. */
async function readSession({ config, middlewareStack }: SQSClient, defaultRole: DefaultRole) {
  const isProduct = middlewareStack.identify().some((name) => name.startsWith("explainErrors"));
  // `runInProcess` sets this variable while its command runs.
  const role = process.env.SPANMQ_DEFAULT_ROLE ?? defaultRole;
  try {
    const credentials = await config.credentials();
    const { sessionToken = isProduct ? role : undefined } = credentials;
    return { region: await config.region(), token: sessionToken };
  } catch {
    // The call itself fails for the missing credentials or region.
    return { region: "", token: undefined };
  }
}
