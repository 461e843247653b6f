import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Network } from "../core/config/network.ts";
import { stackName } from "../core/destination/physical-name.ts";
import { type Assembly, readAssembly } from "./app/assembly.ts";
import { AppDeployment } from "./app/deployment.ts";
import { AppError } from "./app/options.ts";
import { getAppFolder, synthesizeApp } from "./app/synthesize.ts";
import type { AppOptions, LocalApp } from "./network-api.ts";
import {
  checkSubscriptionGrace,
  createFunctionRunner,
  getAssumedDepthLagSeconds,
  runNetwork,
} from "./run-network.ts";
import { useLocalAccount } from "./stand-ins.ts";
import type { Stack } from "./template/template.ts";

/**
 * Synthesises a CDK app in a child process, and runs its brokers, functions, tables and APIs.
 * An edit to one of the returned `sources` needs a restart.
 */
export async function startApp(appOptions: AppOptions): Promise<{
  readonly app: LocalApp;
  readonly network: Network;
  readonly sources: readonly string[];
}> {
  const options = { standIns: true, prefixHandlerOutput: true, ...appOptions };
  checkOptions(options);
  const { httpPort = 0, onActivity, onHandlerOutput = console.log } = options;
  const folder = getAppFolder(options);
  const assembly = await loadAssembly(options);
  const { network, otherNetworks } = assembly;
  // Debuggers ignore the source maps in node_modules, and git ignores this folder.
  const runner = createFunctionRunner(options, join(folder, "cdk.out"));
  const { warnings } = runner;
  for (const { level, text } of assembly.annotations) warnings[level](text);
  const deployment = new AppDeployment(runner.host, {
    ...options,
    folder,
    httpPort,
    warnings,
    onRequest(request) {
      const broker = network.brokers.find(({ region }) => region === request.region)?.id;
      onActivity?.({ ...request, broker });
    },
  });
  const { apis, rules, secrets, operations, omissions, outputs, globalTables } = deployment;
  const stacks: Stack[] = [];
  for (const each of [network, ...otherNetworks])
    stacks.push(...(await synthesiseImportedBrokers(each, assembly, options)));
  for (const stack of assembly.stacks) {
    const { name, region, template } = stack;
    const deploy: Stack["deploy"] = (context) => deployment.deploy(stack, context);
    stacks.push({ name, region, template: { Resources: template.Resources }, deploy });
  }
  const running = await runNetwork(
    {
      network,
      configured: network,
      otherNetworks,
      stacks,
      runner,
      globalTables,
      operations,
      finishStart: async () => deployment.finish(),
      beforeStop() {
        rules.stop();
        return apis.stop();
      },
    },
    options,
  );
  await deployment.reportImports(running.clientsFor);
  for (const key of secrets.listUnmatchedOverrides())
    warnings.notice(
      `the app creates no secret ${key}, so its value serves an imported secret of that name`,
    );
  for (const key of assembly.missingLookups) omissions.add("look-ups with dummy values", key);
  for (const { name, source, target } of [network, ...otherNetworks].flatMap(
    (each) => each.jmsBridges,
  ))
    if ([source, target].some((end) => "roleArn" in end))
      omissions.add(`bridge ${name}`, 'it assumes a role (use "spanmq local")');
  const omitted = omissions.list();
  if (omitted.length > 0)
    onHandlerOutput(
      ["warning: these parts of the app do not run locally:", ...omitted].join("\n  "),
    );
  const sources = [join(folder, "cdk.json"), ...assembly.sources];
  // A script reaches the same service as the functions do.
  const {
    AWS_ENDPOINT_URL = running.endpoints.ssm,
    AWS_ENDPOINT_URL_EVENTBRIDGE = AWS_ENDPOINT_URL,
    AWS_ENDPOINT_URL_SECRETS_MANAGER = AWS_ENDPOINT_URL,
  } = options.environment ?? {};
  const app: LocalApp = {
    ...running,
    urls: apis.listUrls(),
    outputs,
    omitted,
    warnings: warnings.list,
    invoke: (path, event) => deployment.functions.invoke(path, event),
    environmentFor: (region) => ({
      ...running.environmentFor(region),
      AWS_ENDPOINT_URL_EVENTBRIDGE,
      AWS_ENDPOINT_URL_SECRETS_MANAGER,
    }),
    failures: () =>
      running.failures().filter(({ error }) => !apis.authorizerErrors.has(Object(error))),
  };
  return { app, network, sources };
}

function checkOptions(options: AppOptions): void {
  checkSubscriptionGrace(options.subscriptionGraceSeconds ?? 0);
  for (const name of ["handlers", "timeoutSeconds"])
    if (name in options) throw new AppError(`the app configures its functions: remove ${name}`);
  for (const host of options.allowedHosts ?? [])
    if (!/^(\*\.)?[\w.-]+$/.test(host))
      throw new AppError(
        `the allowed host ${host} is not a host name: use one such as email.eu-west-1.amazonaws.com`,
      );
}

async function loadAssembly(options: AppOptions): Promise<Assembly> {
  const { assembly, stage, subscriptionGraceSeconds = 0 } = options;
  const lag = { "spanmq:depthLagSeconds": getAssumedDepthLagSeconds(options) };
  if (assembly !== undefined) return readAssembly(assembly, stage, subscriptionGraceSeconds);
  const folder = mkdtempSync(join(tmpdir(), "spanmq-"));
  try {
    options.progress?.("synthesising the app");
    await synthesizeApp({ app: options.app, context: { ...lag, ...options.context } }, folder);
    return readAssembly(folder, stage, subscriptionGraceSeconds);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Returns the stacks of the brokers that another app deploys. Only they need the CDK here. */
async function synthesiseImportedBrokers(
  network: Network,
  { stacks }: Assembly,
  options: AppOptions,
): Promise<Stack[]> {
  const isMissing = (name: string): boolean => !stacks.some((stack) => stack.name === name);
  if (!network.brokers.some(({ id }) => isMissing(stackName(network.network, id)))) return [];
  const { synthesise } = await import("./synthesise.ts");
  const all = synthesise(useLocalAccount(network), {}, getAssumedDepthLagSeconds(options));
  return all.filter(({ name }) => isMissing(name));
}
