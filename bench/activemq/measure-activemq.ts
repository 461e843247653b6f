import { captureBacklog, type FillQueue } from "../client/backlog.ts";
import { stopRouting } from "../client/measure-client.ts";
import { purge, sumOfDepths } from "../harness/queues.ts";
import { until } from "../harness/until.ts";
import { median } from "../median.ts";
import { type RowResult, toResultRow } from "./results.ts";
import { type Row, type RowName, rowNames, rows } from "./rows.ts";
import { type Setup, startProcesses } from "./setup.ts";

const rounds = 3;
/** Rows that the CPU limits need more warm-up, while V8 and the JVMs compile. */
const cpuBoundMessages = 1_000;
const warmUpRounds = { cpuBound: 2, other: 1 };

interface GatewayRound {
  readonly ms: number;
  readonly calls: number;
  readonly cpuMicros: number;
}

/** Runs one JMS program against ActiveMQ and the gateway. See docs/design/benchmarks.md. */
export async function measureBesideActiveMq(
  selected: readonly RowName[],
  log: (line: string) => void,
): Promise<readonly RowResult[]> {
  await using cleanUp = new AsyncDisposableStack();
  log("starting ActiveMQ, and a broker with a gateway");
  const setup = await startProcesses(cleanUp);
  const backlogs = new Map<string, FillQueue>();
  const results: RowResult[] = [];
  for (const name of rowNames.filter((each) => selected.includes(each))) {
    log(`measuring beside ActiveMQ: ${name}`);
    const row: Row = rows[name];
    if (needsBacklog(row) && !backlogs.has(row.queue))
      backlogs.set(row.queue, await captureMessages(setup, row));
    if (isSendRow(row)) await stopRouting(setup.broker, getIngressName(setup, row));
    const result = await measureRow(setup, name, backlogs.get(row.queue));
    log(toResultRow(result).join(" | "));
    results.push(result);
  }
  return results;
}

async function measureRow(setup: Setup, name: RowName, fill?: FillQueue): Promise<RowResult> {
  const row: Row = rows[name];
  const warmUps = warmUpRounds[row.messages.gateway >= cpuBoundMessages ? "cpuBound" : "other"];
  const gateway: GatewayRound[] = [];
  const activemqMs: number[] = [];
  for (let round = -warmUps; round < rounds; round++) {
    const ours = await runOnGateway(setup, row, fill);
    const theirs = await runOnActiveMq(setup, row, `${name}${round}`);
    if (round < 0) continue;
    gateway.push(ours);
    activemqMs.push(theirs);
  }
  return {
    name,
    gatewayMs: gateway.map(({ ms }) => ms),
    activemqMs,
    calls: median(gateway.map(({ calls }) => calls)),
    cpuMicros: median(gateway.map(({ cpuMicros }) => cpuMicros)),
  };
}

async function runOnGateway(setup: Setup, row: Row, fill?: FillQueue): Promise<GatewayRound> {
  const { broker, gateway } = setup;
  const messages = row.messages.gateway;
  const ingress = row.queue.endsWith(".fifo") ? broker.ingressFifo : broker.ingress;
  const queue = broker.queue(row.queue);
  // The last polls of a disabled event source still route a few messages.
  const target = row.action === "commitBatch" ? broker.queue(`${row.queue}.out`) : queue;
  const queues = [...new Set([ingress, queue, target])];
  if (isSendRow(row)) await purge(queues);
  // An atomic commit would take a copy with the same id for a duplicate.
  if (needsBacklog(row)) await fill?.(queue, messages, row.action === "commitBatch");
  const callsBefore = await gateway.call("countAwsCalls");
  const cpuBefore = await gateway.call("readCpuMicros");
  const ms = await runRound(setup, row, choosePort(setup, row), messages);
  const depth = isSendRow(row) ? messages : 0;
  await until(async () => (await sumOfDepths(queues)) === depth, `${row.queue} holds ${depth}`);
  return {
    ms,
    calls: ((await gateway.call("countAwsCalls")) - callsBefore) / messages,
    cpuMicros: ((await gateway.call("readCpuMicros")) - cpuBefore) / messages,
  };
}

/** Each round has a new queue, which keeps its order as a FIFO group does. */
async function runOnActiveMq(setup: Setup, row: Row, queue: string): Promise<number> {
  const { jmsPort, depth } = setup.activemq;
  const messages = row.messages.activemq;
  if (needsBacklog(row)) await runRound(setup, toFilling(row), jmsPort, messages, queue);
  const ms = await runRound(setup, row, jmsPort, messages, queue);
  const expected = isSendRow(row) ? messages : 0;
  const target = row.action === "commitBatch" ? `${queue}.out` : queue;
  await until(async () => (await depth(target)) === expected, `${target} holds ${expected}`);
  // A growing backlog would slow the later rows.
  if (expected > 0) await runRound(setup, rows["auto-acknowledge"], jmsPort, messages, target);
  return ms;
}

/** Returns the milliseconds per message. */
async function runRound(
  { application }: Setup,
  row: Row,
  port: number,
  messages: number,
  queue: string = row.queue,
): Promise<number> {
  const { action, sessions = 1, commitEvery = 0, isAsync = false } = row;
  // The test broker sends no advisories, and a client that watches them could not reply.
  const url = `tcp://127.0.0.1:${port}?jms.watchTopicAdvisories=false&jms.useAsyncSend=${isAsync}`;
  // With the default prefetch, ActiveMQ stops delivering before a transaction has 5,000 messages.
  const prefetch = action === "commitBatch" ? "&jms.prefetchPolicy.queuePrefetch=100" : "";
  const round = { action, url: url + prefetch, queue, messages, sessions, commitEvery };
  return 1_000 * (await application.request<number>(round));
}

/**
 * The emulators route too slowly to fill a queue, so the rounds consume copies of these messages.
 */
function captureMessages(setup: Setup, row: Row): Promise<FillQueue> {
  return captureBacklog(setup.broker, row.queue, (messages) =>
    runRound(setup, toFilling(row), setup.ports.plain, messages),
  );
}

function toFilling({ queue, messages }: Row): Row {
  const row = rows["send-transacted"];
  return { ...row, queue, commitEvery: Math.min(row.commitEvery, messages.activemq) };
}

function isSendRow({ action }: Row): boolean {
  return action === "send" || action === "sendUnpooled" || action === "commitBatch";
}

function needsBacklog({ action }: Row): boolean {
  return action === "consume" || action === "commitBatch";
}

function choosePort({ ports }: Setup, { action, defersDeletes }: Row): number {
  if (action === "commitBatch") return ports.atomic;
  return defersDeletes ? ports.deferring : ports.plain;
}

function getIngressName({ broker: { at } }: Setup, { queue }: Row): string {
  return queue.endsWith(".fifo") ? at.ingressFifoQueue : at.ingressQueue;
}
