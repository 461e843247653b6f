import type { Command } from "commander";
import type { BrokerConfig } from "../../core/config/broker-config.ts";
import { describeFailure } from "../../core/error-text.ts";
import type { GrantSelection } from "../../infra/access/policy-document.ts";
import { fileArgumentHelp, resolveNetworkFile, selectBroker } from "../network/network-file.ts";
import { parseTableName } from "../terminal/arguments.ts";
import { CliError, exitCodes } from "../terminal/errors.ts";
import { print, printStatus } from "../terminal/output.ts";
import { createAccountOption } from "./account-option.ts";

interface PolicyFlags extends GrantSelection {
  readonly broker?: string;
  readonly config?: string;
  readonly account?: string;
  readonly json?: boolean;
  readonly split?: boolean;
  readonly verify?: boolean;
}

/** Lets the file load without an account. A policy that contains it is never printed. */
const unknownAccount = "999999999999";
/** IAM's default quota of managed policies for one role. */
const maxPoliciesPerRole = 20;

const examples = `
Examples:
  spanmq policy --broker us --account 123456789012 --send "orders.>" "topic://prices"
  spanmq policy --broker eu --consume orders.new --send orders.done > policy.json
  spanmq policy --broker eu --consume ">" --split > policies.json
  spanmq policy --broker eu --lambda orders.billing
  spanmq policy --broker us --send ">" --consume ">" --commits`;

export function addPolicyCommand(program: Command): void {
  program
    .command("policy")
    .description("print an application's or operator's IAM policy without calling AWS")
    .option("-b, --broker <name>", "the broker that the role uses")
    .option("-c, --config <file>", fileArgumentHelp)
    .addOption(createAccountOption())
    .option("--json", "print the policy on one line")
    .option("--split", "print a list of policies that each fit IAM's limit for a managed policy")
    .optionsGroup("Grants:")
    .option("--send <destinations...>", "send with the client to these names or patterns")
    .option("--consume <destinations...>", "consume, subscribe and reply with the client")
    .option("--request <destinations...>", "send requests and receive the replies")
    .option("--lambda <destinations...>", "consume declared destinations as a Lambda function")
    .option("--durable <names...>", "read declared durable subscriptions, each CLIENT_ID:NAME")
    .option("--commits", "commit through the broker's own table, as a gateway does by default")
    .option(
      "--transaction-table <name>",
      "commit through this table, with transact or as a gateway that names it",
      parseTableName,
    )
    .option("--verify", 'send and consume the test messages of "spanmq verify --role ARN"')
    .option("--read-only", "read status and listings, but no messages")
    .option("--operate", "use the whole admin API and CLI")
    .addHelpText("after", examples)
    .hook("preAction", requireGrant)
    .action(runPolicy);
}

function requireGrant(command: Command): void {
  const { broker, config, account, json, split, ...grants } = command.opts<PolicyFlags>();
  if (Object.keys(grants).length === 0)
    throw new CliError('Name at least one grant, such as --send "orders.>".', exitCodes.usage);
}

async function runPolicy(flags: PolicyFlags): Promise<void> {
  const { broker, config, account, json, split, ...grants } = flags;
  const { getBrokerConfig } = await import("../../core/config/network.ts");
  const { buildPolicyDocument, maxPolicyLength, splitPolicyDocument } = await import(
    "../../infra/access/policy-document.ts"
  );
  const { loadNetworkFile } = await import("../../infra/config/load-file.ts");
  const { getTopology } = await import("../../infra/config/topology.ts");
  const file = await resolveNetworkFile(config);
  const network = await loadNetworkFile(file, { account: account ?? unknownAccount });
  const location = selectBroker(network, broker);
  const topology = getTopology(getBrokerConfig(network, location.id), network.brokers);
  const configs = network.brokers.map(({ id }) => getBrokerConfig(network, id));
  const selection = grants.verify
    ? await addVerifyGrants(grants, topology.config, configs)
    : grants;
  const document = asUsageError(() => buildPolicyDocument(topology, selection));

  const compact = JSON.stringify(document);
  if (account === undefined && network.defaultAccount && compact.includes(unknownAccount))
    throw new CliError(
      `The policy needs the account of ${network.defaultAccount.brokers.join(", ")}, which ` +
        `${file} does not name. Pass --account.`,
      exitCodes.usage,
    );
  if (account !== undefined && account !== location.account)
    printStatus(
      `warning: ${file} puts broker ${location.id} in account ${location.account}. The policy ` +
        `gives no access to a role in ${account}.`,
    );
  const parts = splitPolicyDocument(document);
  if (!split && parts.length > 1)
    printStatus(
      `warning: The policy has ${compact.length} characters, and a managed policy holds ` +
        `${maxPolicyLength}. Pass --split, and attach each policy that it lists.`,
    );
  if (split && parts.length > maxPoliciesPerRole)
    printStatus(
      `warning: These are ${parts.length} policies, and IAM attaches ${maxPoliciesPerRole} to a role ` +
        "by default. Raise that quota, or divide the destinations among several roles.",
    );
  print(JSON.stringify(split ? parts : document, undefined, json ? 0 : 2));
}

async function addVerifyGrants(
  { send = [], consume = [], ...others }: GrantSelection,
  config: BrokerConfig,
  all: readonly BrokerConfig[],
): Promise<GrantSelection> {
  const { listVerifyGrants } = await import("../../core/config/verify-names.ts");
  const patterns = listVerifyGrants(config, all);
  if (patterns.length === 0)
    throw new CliError(
      `Broker ${config.broker} may not create test destinations. Let its autoCreateDestinations ` +
        'match "queue://spanmq-verify.>" and "topic://spanmq-verify.>".',
      exitCodes.usage,
    );
  return { ...others, send: [...send, ...patterns], consume: [...consume, ...patterns] };
}

function asUsageError<Result>(build: () => Result): Result {
  try {
    return build();
  } catch (error) {
    throw new CliError(describeFailure(error), exitCodes.usage);
  }
}
