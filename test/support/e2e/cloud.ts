import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { NetworkInput } from "../../../core/config/define-network.ts";
import type { RunningNetwork } from "../../../local/demo/context.ts";
import { clientsFor, environmentFor } from "../../../local/endpoints.ts";
import { runCommand } from "./command.ts";
import { startMiniStack } from "./ministack.ts";

/** An AWS account, real or emulated, to which tests deploy networks with the CDK CLI. */
export interface Cloud extends Pick<RunningNetwork, "clientsFor" | "environmentFor"> {
  readonly account: string;
  bootstrap(regions: readonly string[]): Promise<void>;
  /**
   * Deploys all brokers and returns the path of the cloud assembly, which `destroy` needs.
   * Deploying the same `input` object again reuses its assembly.
   */
  deploy(input: NetworkInput): Promise<string>;
  /** Returns the cloud assembly that a checkout, by default this one, builds for a network. */
  synthesise(input: NetworkInput, checkout?: string): Promise<string>;
  /** Deploys the stacks of an assembly that match a name or pattern. */
  deployStack(assembly: string, stack: string): Promise<void>;
  /** Destroys one broker's stack. */
  destroy(assembly: string, stack: string): Promise<void>;
  /** Sends a raw HTTP request to a service whose SDK is not installed. Returns the body. */
  sendRequest(
    region: string,
    service: string,
    path: string,
    request?: PlainRequest,
  ): Promise<string>;
  /** Returns the last lines of the emulator's log. */
  readLogTail(): string;
  stop(): Promise<void>;
}

type PlainRequest = Pick<RequestInit, "method" | "body"> & {
  readonly headers?: Readonly<Record<string, string>>;
};

/** Shortens the wait for queue depths, which never lag on MiniStack. */
const contextFlags = ["--context", "spanmq:depthLagSeconds=3"];
const deployFlags = ["--require-approval", "never", ...contextFlags];

/** Starts MiniStack, an AWS emulator with CloudFormation and Lambda, as the account. */
export async function startMiniStackCloud(command: string): Promise<Cloud> {
  // Inside the repository, package.json would make Node load MiniStack's workers as ES modules.
  const folder = await mkdtemp(join(tmpdir(), "spanmq-"));
  const ministack = await startMiniStack(command, folder);
  const { endpoint } = ministack;
  const endpoints = {
    sqs: endpoint,
    sns: endpoint,
    dynamodb: endpoint,
    ssm: endpoint,
    lambda: endpoint,
  };
  const env = {
    ...environmentFor(endpoints, "us-east-1"),
    AWS_ENDPOINT_URL: endpoint,
    TMPDIR: folder,
    // Keeps the emulated account out of the user's CDK account cache.
    CDK_HOME: folder,
    CDK_DISABLE_VERSION_CHECK: "1",
    CDK_DISABLE_CLI_TELEMETRY: "true",
    AWS_EC2_METADATA_DISABLED: "true",
    NO_COLOR: "1",
  };
  const stopping = new AbortController();
  const cdk = async (...args: readonly string[]) => {
    await runCommand("cdk", [...args, "--no-notices", "--no-version-reporting"], {
      env,
      signal: stopping.signal,
    });
  };
  const account = "000000000000";
  const assemblies = new Map<NetworkInput, string>();
  return {
    account,
    clientsFor: (region) => clientsFor(endpoints, region),
    environmentFor: (region) => environmentFor(endpoints, region),
    // An empty app keeps the CDK from synthesising the example first.
    bootstrap: (regions) =>
      cdk("bootstrap", "--app", "", ...regions.map((region) => `aws://${account}/${region}`)),
    deploy: async (input) => {
      const cached = assemblies.get(input);
      const assembly = cached ?? join(folder, `assembly-${assemblies.size}`);
      assemblies.set(input, assembly);
      const network = `${assembly}.jsonc`;
      await writeFile(network, JSON.stringify(input));
      const app =
        cached === undefined
          ? ["--context", `network=${network}`, "--output", assembly]
          : ["--app", assembly];
      await cdk("deploy", "--all", ...app, ...deployFlags);
      return assembly;
    },
    synthesise: async (input, checkout = ".") => {
      const assembly = await mkdtemp(join(folder, "assembly-"));
      const network = `${assembly}.jsonc`;
      await writeFile(network, JSON.stringify(input));
      const app = ["--app", `node "${checkout}/infra/app.ts"`, "--context", `network=${network}`];
      await cdk("synth", "--quiet", "--output", assembly, ...app, ...contextFlags);
      return assembly;
    },
    deployStack: (assembly, stack) => cdk("deploy", stack, "--app", assembly, ...deployFlags),
    destroy: (assembly, stack) => cdk("destroy", stack, "--app", assembly, "--force"),
    sendRequest: async (region, service, path, request = {}) => {
      // MiniStack routes by the credential scope and does not verify the signature.
      const authorization =
        `AWS4-HMAC-SHA256 Credential=test/20260101/${region}/${service}/aws4_request, ` +
        "SignedHeaders=host, Signature=none";
      const response = await fetch(`${endpoint}${path}`, {
        ...request,
        headers: { ...request.headers, authorization },
      });
      const text = await response.text();
      if (!response.ok) throw new Error(`${service} rejected ${path}: ${response.status} ${text}`);
      return text;
    },
    readLogTail: ministack.readLogTail,
    stop: async () => {
      stopping.abort();
      await ministack.stop();
      await rm(folder, { recursive: true, force: true });
    },
  };
}
