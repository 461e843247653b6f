import { sha256 } from "../../aws/crypto/keys.ts";
import { createDynamoStateStore } from "../../aws/dynamodb/state-store.ts";
import { createDynamoClients } from "../../aws/shared/clients.ts";
import type { AwsSetup } from "../../aws/shared/setup.ts";
import { readBrokerRecord } from "../../core/broker/state/rows.ts";
import { stackName, toPhysicalName } from "../../core/destination/physical-name.ts";
import { describeFailure } from "../../core/error-text.ts";
import { brokerId } from "../../core/ids.ts";
import type { BrokerRecord } from "../../core/model/records.ts";
import type { StateStore } from "../../core/ports/state.ts";
import { isOutage } from "../failover/errors.ts";
import { resolveAwsSetup } from "./aws-config.ts";
import { SpanMqError } from "./errors.ts";
import type { BrokerOptions } from "./options.ts";

export interface DeployedBroker extends BrokerRecord {
  readonly setup: AwsSetup;
  readonly stateStore: StateStore;
}

/** Reads a broker's configuration and public keys from its state table. */
export async function findBroker(
  options: BrokerOptions,
  hooks?: Pick<AwsSetup, "runCall">,
): Promise<DeployedBroker> {
  const { network, broker } = options;
  for (const [name, value] of Object.entries({ network, broker })) {
    if (typeof value === "string" && value !== "") continue;
    throw new SpanMqError(`${name} is missing: pass its name from the network file`, {
      code: "INVALID_ARGUMENT",
    });
  }
  const setup = { ...(await resolveAwsSetup(options)), ...hooks };
  // "brain" is the deployed name of the state table.
  const table = toPhysicalName(network, brokerId(broker), "sys", "brain", sha256);
  const stateStore = createDynamoStateStore({
    dynamo: createDynamoClients(setup)(setup.region),
    table,
    now: Date.now,
  });
  const stored = await readBrokerRecord(stateStore).catch((error: Error) => {
    const isTableMissing = (error.cause as Error | undefined)?.name === "ResourceNotFoundException";
    if (isTableMissing) throw notFoundError(options, setup.region, error);
    throw isServiceFailure(error) ? unavailableError(options, setup.region, error) : error;
  });
  if (!stored) throw notFoundError(options, setup.region);
  return { ...stored, setup, stateStore };
}

/** Node's network errors, such as ENOTFOUND, are left out, because programs test their `code`. */
function isServiceFailure(error: NodeJS.ErrnoException): boolean {
  if (error.name === "AwsSetupError") return false;
  if (error.code !== undefined) return error.code === "ETIMEDOUT" && error.syscall === undefined;
  return isOutage(error) || /Throttl|ThroughputExceeded|RequestLimitExceeded/.test(error.name);
}

/** Keeps the SDK error's name and fields, by which programs and the SDK's classes recognise it. */
function unavailableError({ broker }: BrokerOptions, region: string, cause: Error): SpanMqError {
  const message =
    `could not read the state table of broker ${broker} in ${region}, so try again or use ` +
    `another broker: ${describeFailure(cause)}`;
  const code = "STORE_UNAVAILABLE";
  return Object.assign(new SpanMqError(message, { cause }), cause, {
    name: cause.name,
    message,
    code,
  });
}

function notFoundError(
  { network, broker }: BrokerOptions,
  region: string,
  cause?: Error,
): SpanMqError {
  return new SpanMqError(
    `no broker ${broker} of network ${network} in ${region}: ` +
      `check the three names, or deploy its stack (cdk deploy ${stackName(network, broker)})`,
    { code: "BROKER_NOT_FOUND", ...(cause && { cause }) },
  );
}
