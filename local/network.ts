import { sha256 } from "../aws/crypto/keys.ts";
import { createDynamoStateStore } from "../aws/dynamodb/state-store.ts";
import { uptimeRow } from "../core/broker/state/rows.ts";
import type { NetworkInput } from "../core/config/define-network.ts";
import type { Network } from "../core/config/network.ts";
import { getBrokerAddresses } from "../core/destination/addresses.ts";
import type { BrokerLocation } from "../core/destination/location.ts";
import { stackName } from "../core/destination/physical-name.ts";
import type { StateStore } from "../core/model/state-store.ts";
import { setLocalLogLevel } from "../functions/telemetry/powertools.ts";
import { loadNetworkFile } from "../infra/config/load-file.ts";
import { parseNetworkOrThrow } from "../infra/network/read-network.ts";
import { type ApplicationAccess, createApplicationAccess } from "./applications.ts";
import { createDrill, type Drill } from "./drills/drill.ts";
import { type LocalGatewayOptions, type LocalGateways, startGateways } from "./gateways.ts";
import { createHandlerHost } from "./handlers/host.ts";
import { checkHandlers, type LocalHandler } from "./handlers/options.ts";
import { loadHandler } from "./load-handler.ts";
import { startOutboxSweep } from "./outbox-sweep.ts";
import { waitForRouting } from "./readiness.ts";
import { accountId, buildArn } from "./resources/resource-type.ts";
import { type Runtime, type RuntimeOptions, startRuntime } from "./runtime.ts";
import { createStandIns, useLocalAccount } from "./stand-ins.ts";
import { synthesise } from "./synthesise.ts";
import { createOnceTable, createTable, type LocalTable } from "./tables.ts";

/** Adds your functions and tables to a local network, and sets its ports, timing and output. */
export interface NetworkOptions extends Omit<RuntimeOptions, "onStack" | "prepare"> {
  /** Receives one line for each startup step. */
  readonly progress?: (line: string) => void;
  /** The functions' timeout. Unfinished work is retried five seconds after it. @default 60 */
  readonly timeoutSeconds?: number;
  /** Creates an empty queue or topic for each ARN that a bridge names. @default false */
  readonly standIns?: boolean;
  /**
   * Overrides every broker's `subscriptionGrace`, the wait for a new SNS subscription to take
   * effect. Local subscriptions take effect at once, so 0 is safe here.
   * @default the configured values
   */
  readonly subscriptionGraceSeconds?: number;
  /** The application's Lambda functions, each with the queue or topic that invokes it. */
  readonly handlers?: readonly LocalHandler[];
  /** Receives each line that those functions print, and their failures. @default console.log */
  readonly onHandlerOutput?: (line: string) => void;
  /** Reloads a handler when its module, or a local one that it imports, changes. @default false */
  readonly reloadHandlers?: boolean;
  /** Creates the application's own tables, empty, before its handlers load. @default none */
  readonly tables?: readonly LocalTable[];
  /**
   * Creates an empty table like `AuditTable`, for `dynamoStore` and transactions. The network sends
   * its overdue outputs every minute, and in `tickNow`.
   * @default "once" if there are handlers or tables, or none
   */
  readonly onceTable?: string;
  /**
   * The log level of all brokers in this process. "INFO" and "DEBUG" also print metrics.
   * @default "SILENT"
   */
  readonly logLevel?: "SILENT" | "ERROR" | "WARN" | "INFO" | "DEBUG";
  /** Starts a gateway for each broker. See `gatewayUrls`. @default false */
  readonly gateway?: boolean | LocalGatewayOptions;
}

/** A running local network. Its messages and tables last until `stop`. */
export interface EmbeddedNetwork extends Omit<Runtime, "tickNow">, Drill {
  /** Each broker's name, region and account. */
  readonly brokers: readonly BrokerLocation[];
  /** Each broker's gateway, such as `{ us: "amqp://127.0.0.1:5672" }`. Empty without `gateway`. */
  readonly gatewayUrls: Readonly<Record<string, string>>;
  /** Runs a broker's once-a-minute maintenance now and waits for it. */
  tickNow(broker: string): Promise<void>;
  /**
   * Waits up to `timeoutMs` (default 30,000) for links and declared consumers to take effect.
   * Returns what is still pending, or an empty list if the network is ready.
   */
  waitForRouting(timeoutMs?: number): Promise<readonly string[]>;
}

/** What `startNetwork` returns. Use this type, but do not implement it, because it can grow. */
export interface LocalNetwork extends EmbeddedNetwork, ApplicationAccess, AsyncDisposable {
  /** Such as `{ us: "tcp://127.0.0.1:61616" }`. Empty without `gateway.openwirePort`. */
  readonly openwireUrls: Readonly<Record<string, string>>;
  /** Such as `{ us: "stomp://127.0.0.1:61613" }`. Empty without `gateway.stompPort`. */
  readonly stompUrls: Readonly<Record<string, string>>;
}

/**
 * Starts a whole network in this process, in account 000000000000.
 * @param configuration The network, or the path of its file.
 * @throws `NetworkError`, before anything starts, if the configuration is invalid. An error named
 * `HandlerError` if a handler is invalid or cannot be loaded.
 */
export async function startNetwork(
  configuration: string | NetworkInput,
  options: NetworkOptions = {},
): Promise<LocalNetwork> {
  const {
    progress = () => {},
    timeoutSeconds = 60,
    standIns = false,
    subscriptionGraceSeconds,
    gateway = false,
    handlers: handlerOptions = [],
    onHandlerOutput = console.log,
    reloadHandlers = false,
    tables = [],
    onceTable = handlerOptions.length > 0 || tables.length > 0 ? "once" : undefined,
    logLevel = "SILENT",
    load = loadHandler,
    ...runtimeOptions
  } = options;
  const configured =
    typeof configuration === "string"
      ? await loadNetworkFile(configuration, { account: accountId })
      : parseNetworkOrThrow(configuration, accountId);
  const network = overrideSubscriptionGrace(useLocalAccount(configured), subscriptionGraceSeconds);
  const handlers = checkHandlers(handlerOptions, network);
  const depthLagSeconds = getAssumedDepthLagSeconds(options);
  setLocalLogLevel(logLevel);
  progress(`synthesising ${network.brokers.length} stacks`);
  const stacks = synthesise(network, { timeoutSeconds }, depthLagSeconds, handlers);
  const brokersByStack = new Map(
    network.brokers.map(({ id }) => [stackName(network.network, id), id]),
  );
  const host = createHandlerHost(handlers, onHandlerOutput, reloadHandlers);
  const { outages, warmUp, ...runtime } = await startRuntime(stacks, {
    ...runtimeOptions,
    load: async (entry) => host.findModule(entry) ?? load(entry),
    // Brokers use their existing resources from the start, so those always get stand-ins.
    prepare: (clientsFor) =>
      createStandIns(standIns ? configured : { ...configured, jmsBridges: [] }, stacks, clientsFor),
    onStack: ({ name, template }) =>
      progress(`${brokersByStack.get(name)}: ${Object.keys(template.Resources).length} resources`),
  });
  outages.onFail((region) => {
    if (outages.isDown(region, "lambda")) void host.stop(region);
  });
  const stopRuntime = () => {
    host.stopReloading();
    return runtime.stop().finally(() => host.stop());
  };
  let gateways: LocalGateways | undefined;
  try {
    if (options.tick !== false) await startUptimeRecords(openStateStores(network, runtime));
    // The emulator shares its tables between regions.
    const { dynamodb } = runtime.clientsFor("us-east-1");
    const gatewayOptions = gateway === true ? {} : gateway || undefined;
    for (const name of new Set([onceTable, gatewayOptions?.transactionTable]))
      if (name) await createOnceTable(dynamodb, name);
    for (const table of tables) await createTable(dynamodb, table);
    // A module can connect as it loads, so the brokers must be running.
    for (const { region, functionName } of handlers)
      await warmUp(buildArn("lambda", region, `function:${functionName}`));
    if (gatewayOptions)
      gateways = await startGateways(network.network, network.brokers, runtime, gatewayOptions);
  } catch (error) {
    await stopRuntime();
    throw error;
  }
  const { closeConnections, ...access } = createApplicationAccess(network, runtime);
  const sweep = onceTable
    ? startOutboxSweep({
        network,
        runtime,
        table: onceTable,
        isScheduled: options.tick !== false,
        isDown: (region) => outages.isDown(region, "lambda"),
        print: onHandlerOutput,
      })
    : undefined;
  async function stop(): Promise<void> {
    // A sweep that hangs in a drill ends when the runtime closes its sockets.
    const sweepStopped = sweep?.stop();
    await closeConnections();
    await (gateways ? gateways.stop().finally(stopRuntime) : stopRuntime());
    await sweepStopped;
  }
  return {
    ...runtime,
    ...access,
    gatewayUrls: gateways?.urls ?? {},
    openwireUrls: gateways?.openwireUrls ?? {},
    stompUrls: gateways?.stompUrls ?? {},
    stop,
    [Symbol.asyncDispose]: stop,
    ...createDrill(outages, network.brokers),
    brokers: network.brokers.map(({ id, region, account }) => ({ id, region, account })),
    async tickNow(broker) {
      await runtime.tickNow(stackName(network.network, broker));
      await sweep?.sweepNow(broker);
    },
    waitForRouting: (timeoutMs = 30_000) =>
      waitForRouting(openStateStores(network, runtime), timeoutMs),
  };
}

function openStateStores({ network, brokers }: Network, runtime: Runtime): StateStore[] {
  return brokers.map((broker) =>
    createDynamoStateStore({
      dynamo: runtime.clientsFor(broker.region).dynamodb,
      table: getBrokerAddresses(network, broker, sha256).stateTable,
      now: Date.now,
    }),
  );
}

/** A broker notices its own downtime only after its first tick, and a drill often starts sooner. */
async function startUptimeRecords(stores: readonly StateStore[]): Promise<void> {
  for (const store of stores)
    await uptimeRow(store).tryWrite({ handledUpTo: Date.now() }, undefined);
}

/** Returns the lag that the brokers allow for. Even exact counts need a second for sends to end. */
function getAssumedDepthLagSeconds({ depthLagSeconds = 0 }: NetworkOptions): number {
  if (!Number.isInteger(depthLagSeconds) || depthLagSeconds < 0 || depthLagSeconds > 60)
    throw new RangeError(
      `depthLagSeconds must be a whole number from 0 to 60, not ${depthLagSeconds}.`,
    );
  return Math.max(depthLagSeconds, 1);
}

function overrideSubscriptionGrace(network: Network, seconds: number | undefined): Network {
  if (seconds === undefined) return network;
  if (!Number.isInteger(seconds) || seconds < 0 || seconds > 900)
    throw new RangeError(
      `subscriptionGraceSeconds must be a whole number from 0 to 900, not ${seconds}.`,
    );
  return {
    ...network,
    brokers: network.brokers.map((broker) => ({ ...broker, subscriptionGrace: seconds })),
  };
}
