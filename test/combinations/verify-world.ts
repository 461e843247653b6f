import { join } from "node:path";
import { vi } from "vitest";
import type { VerifyReport } from "../../admin/verify/types.ts";
import "../../admin/verify/verify.ts";
import "../../cli/admin/verify-credentials.ts";
import { runCli } from "../../cli/program.ts";
import type { CheckedHandler } from "../../local/handlers/options.ts";
import type { Statement } from "../../local/iam/policy.ts";
import { getResourceArn } from "../../local/iam/requests.ts";
import { accountId as account } from "../../local/resources/resource-type.ts";
import { folderWith } from "../support/folder-with.ts";
import { resolveResources } from "../support/template/deployed.ts";
import { aHandlerModule, toModules } from "../support/virtual-aws/applications.ts";
import { unusedEndpoint } from "../support/virtual-aws/sdk.ts";
import { prepareNetwork, startEnforcedAccount } from "./enforced-account.ts";

export const roleArn = `arn:aws:iam::${account}:role/shop`;
/** The session token that the account's STS returns. */
export const roleToken = "assumed role";

/** Deploys a network in memory, and runs the CLI as its operator, with IAM enforced for all. */
export async function startVerifyWorld(
  input: object,
  depthLagSeconds = 0,
  handlers: readonly CheckedHandler[] = [],
) {
  const prepared = prepareNetwork(input, handlers, depthLagSeconds);
  const modules = toModules(handlers, () => aHandlerModule(() => {}));
  const world = await startEnforcedAccount(
    prepared,
    { depthLagMs: depthLagSeconds * 1_000 },
    modules,
  );
  const folder = folderWith({ "network.json": JSON.stringify({ network: "shop", ...input }) });
  const file = join(folder, "network.json");
  const operator = world.grant("operator", { operate: true });
  const env = {
    ...operator.at().env,
    AWS_ENDPOINT_URL: unusedEndpoint,
    AWS_EC2_METADATA_DISABLED: "true",
    AWS_SHARED_CREDENTIALS_FILE: join(folder, "credentials"),
    AWS_PROFILE: undefined,
  };
  for (const [name, value] of Object.entries(env)) vi.stubEnv(name, value);
  const listen = vi.spyOn(process, "on").mockReturnValue(process);

  function addStatements(token: string, statements: readonly Statement[]): void {
    const known = world.principals.get(token);
    world.principals.set(token, {
      caller: known?.caller ?? { role: `arn:aws:iam::${account}:role/${token}` },
      statements: [...(known?.statements ?? []), ...statements],
    });
  }

  async function run(...args: string[]) {
    const spies = [process.stdout, process.stderr].map((stream) =>
      vi.spyOn(stream, "write").mockReturnValue(true),
    );
    const code = await runCli([...args, "--config", file]);
    const [stdout = "", stderr = ""] = spies.map(({ mock }) =>
      mock.calls.map(([text]) => text).join(""),
    );
    for (const spy of spies) spy.mockRestore();
    return { code, stdout, stderr };
  }

  for (const { name, region, template } of prepared.stacks) {
    const resolved = resolveResources(name, { account, region, resources: template.Resources });
    addStatements(`${name}-dispatch`, resolved.identityPolicy(`${name}-dispatch`));
  }
  const assume = { Effect: "Allow", Action: "sts:AssumeRole" } as const;
  addStatements(operator.token, [{ ...assume, Resource: roleArn }]);
  world.registry.addRole(roleArn, [
    { ...assume, Principal: { AWS: `arn:aws:iam::${account}:root` } },
  ]);

  return {
    ...world,
    operator,
    credentialsFile: env.AWS_SHARED_CREDENTIALS_FILE,
    run,
    async verify(...args: string[]): Promise<VerifyReport & { code: number }> {
      const { code, stdout, stderr } = await run("verify", "--json", ...args);
      if (!stdout) throw new Error(stderr);
      return { ...JSON.parse(stdout), code };
    },
    /** Gives the role what `spanmq policy` prints for each broker. */
    async grantRole(...args: string[]): Promise<void> {
      for (const { id } of prepared.network.brokers) {
        const { stdout } = await run("policy", "-b", id, "--account", account, ...args);
        addStatements(roleToken, JSON.parse(stdout).Statement);
      }
    },
    /** Removes an action from a role's policy, and returns a function that restores it. */
    revoke(token: string, action: string): () => void {
      const principal = world.principals.get(token);
      if (!principal) throw new Error(`no role ${token}`);
      const statements = principal.statements.map((statement) => ({
        ...statement,
        Action: [statement.Action].flat().filter((each) => each !== action),
      }));
      world.principals.set(token, { ...principal, statements });
      return () => world.principals.set(token, principal);
    },
    pressCtrlC: () => listen.mock.calls.findLast(([name]) => name === "SIGINT")?.[1]("SIGINT"),
    listResources(): string[] {
      const { queues, topics } = world.aws.cloud;
      const created = world.calls.filter(({ operation }) => operation === "CreateTopic");
      return [...queues.arns(), ...created.map(getResourceArn).filter(topics.exists)];
    },
  };
}

export function listChecks({ checks }: VerifyReport, wanted: string): string[] {
  return checks.filter(({ result }) => result === wanted).map((c) => `${c.kind} ${c.subject}`);
}
