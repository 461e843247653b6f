import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { afterEach, beforeEach, expect, onTestFinished, test, vi } from "vitest";
import type { AdminBroker } from "../../admin/brokers/broker.ts";
import { listTraffic } from "../../admin/traffic/list.ts";
import type { NetworkInput } from "../../core/config/define-network.ts";
import { brokerId } from "../../core/ids.ts";
import { createPowertoolsSinks } from "../../functions/telemetry/broker.ts";
import { setLocalLogLevel } from "../../functions/telemetry/powertools.ts";
import { close, listen } from "../../local/http/listen.ts";
import { createEventSources } from "../../local/lambda/event-sources.ts";
import { createLocalFunctions } from "../../local/lambda/functions.ts";
import { startServices } from "../../local/services/server.ts";
import { unusedEndpoint } from "../support/unused-endpoint.ts";
import { createFakeBroker, region, toNetwork } from "./fake-broker.ts";

interface Request {
  readonly StartTime: number;
  readonly EndTime: number;
  readonly NextToken?: string;
  readonly MetricDataQueries: readonly {
    Id: string;
    MetricStat: { Metric: { Dimensions: { Name: string }[] } };
  }[];
}

const now = Date.parse("2026-01-01T12:00:42Z");
const local: NetworkInput = {
  network: "n",
  brokers: { us: { region }, eu: { region } },
  links: ["us -> eu"],
  jmsBridges: [
    {
      name: "copy",
      source: { broker: "eu", destination: "in" },
      target: { broker: "us", destination: "out" },
      qualityOfServiceMode: "DUPLICATES_OK",
    },
  ],
};
const location = { region, account: "111122223333" };
const deployed = { network: "n", brokers: { us: location, eu: location }, links: ["us -> eu"] };

beforeEach(() => void vi.useFakeTimers({ toFake: ["Date"], now }));
afterEach(() => void vi.useRealTimers());

test("reads what the functions of one local network have counted", async () => {
  setLocalLogLevel("SILENT");
  onTestFinished(() => setLocalLogLevel(undefined));
  const { address, metrics, stop } = await startServices(
    createLocalFunctions(),
    createEventSources(),
  );
  onTestFinished(stop);
  onTestFinished(metrics.collect(address));
  const createSinks = (cloudwatch: string, service: string) =>
    createPowertoolsSinks(
      {
        broker: brokerId("eu"),
        metricOwner: { network: "n" },
        setup: { region, endpoints: { cloudwatch } },
      },
      service,
    );
  const { count } = createSinks(address, "spanmq-dispatch");
  count("handed-over", "none", 10);
  vi.setSystemTime(now + 5_000);
  for (const name of ["handed-over", "rested", "dropped", "topicEchoes", "given-back", "scheduled"])
    count(name, "us:us-eu", 5);
  count("dead-lettered", "none", 5);
  createSinks(address, "spanmq-transfer").count("handed-over", "bridge copy", 20);
  createSinks(unusedEndpoint, "spanmq-dispatch").count("handed-over", "none", 1_000);
  vi.setSystemTime(now + 10_000);
  count("handed-over", "none", 1_000);

  const endingIn = (...rates: number[]) => [...new Array(60 - rates.length).fill(0), ...rates];
  const { items } = await listTraffic(toNetwork([createBroker(local, "eu", address)]));
  expect(items).toEqual([
    {
      broker: "eu",
      source: "local",
      periodSeconds: 5,
      endAt: now + 8_000,
      metricsRead: 18,
      routed: endingIn(2, 4),
      held: endingIn(1),
      dropped: endingIn(1),
      echoes: endingIn(1),
      deadLettered: endingIn(1),
      retried: endingIn(1),
      links: [{ link: "us:us-eu", rates: endingIn(3) }],
      bridges: [{ name: "copy", rates: endingIn(4) }],
      queues: [{ destination: "queue://in", sent: endingIn(), deleted: endingIn() }],
    },
  ]);
});

test("asks CloudWatch for whole minutes that it has had time to count, and joins its pages", async () => {
  const { endpoint, requests } = await serveCloudWatch((request) =>
    request.NextToken
      ? answer(request, "Complete", request.StartTime)
      : { ...answer(request, "PartialData", request.EndTime - 60), NextToken: "more" },
  );
  const { items } = await listTraffic(toNetwork([createBroker(deployed, "us", endpoint)]));
  const endAt = Date.parse("2026-01-01T11:59:00Z");
  expect(requests[0]).toMatchObject({ StartTime: endAt / 1_000 - 3_600, EndTime: endAt / 1_000 });
  expect(items).toMatchObject([{ source: "cloudwatch", periodSeconds: 60, endAt, metricsRead: 7 }]);
  expect(items[0]?.retried).toEqual([2, ...new Array(58).fill(0), 2]);
});

test("reads SQS's metrics of the queues that SpanMQ creates, up to their latest data point", async () => {
  const { endpoint, requests } = await serveCloudWatch((request) =>
    answer(request, "Complete", request.EndTime - 180),
  );
  const existing = { name: "legacy", arn: `arn:aws:sqs:${region}:444455556666:legacy` };
  const brokers = { us: { ...location, queues: [existing, "orders.new"] }, eu: location };
  const broker = createBroker({ ...deployed, brokers }, "us", endpoint);
  const { items } = await listTraffic(toNetwork([broker]));
  const rates = [...new Array(57).fill(0), 2];
  expect(items).toMatchObject([
    {
      metricsRead: 9,
      queues: [{ destination: "queue://orders.new", sent: rates, deleted: rates }],
    },
  ]);
  const queries = requests.flatMap(({ MetricDataQueries }) => MetricDataQueries);
  expect(queries.map(({ MetricStat }) => MetricStat.Metric)).toContainEqual({
    Namespace: "AWS/SQS",
    MetricName: "NumberOfMessagesSent",
    Dimensions: [{ Name: "QueueName", Value: "spanmq-n-us-q-orders-new" }],
  });
});

test("splits more than 500 metrics over several calls", async () => {
  const { endpoint, requests } = await serveCloudWatch((request) =>
    answer(request, "Complete", request.StartTime),
  );
  const broker = createBroker(deployed, "eu", endpoint);
  const [connector] = broker.config.connectors;
  const connectors = Array.from({ length: 80 }, (_, index) => ({
    ...connector,
    link: `l${index}`,
  }));
  const config = { ...broker.config, connectors } as unknown as AdminBroker["config"];
  const { items } = await listTraffic(toNetwork([{ ...broker, config }]));
  expect(requests.map((each) => each.MetricDataQueries.length).sort()).toEqual([147, 500]);
  expect(items[0]?.links.map(({ rates }) => rates[0])).toEqual(new Array(80).fill(12));
});

test.for<[string, (request: Request) => object]>([
  ["lack cloudwatch:GetMetricData", () => ({ __type: "AccessDeniedException", message: "no" })],
  ["(Forbidden)", (request) => answer(request, "Forbidden")],
  ["(InternalError)", (request) => answer(request, "InternalError")],
  ["(PartialData)", (request) => answer(request, "PartialData")],
  ["(no result)", () => ({ MetricDataResults: [] })],
])("reports %j instead of an idle broker, and still reads the others", async ([error, respond]) => {
  const failing = await serveCloudWatch(respond);
  const working = await serveCloudWatch((request) => answer(request, "Complete"));
  const network = toNetwork([
    createBroker(deployed, "us", failing.endpoint),
    createBroker(deployed, "eu", working.endpoint),
  ]);
  expect(await listTraffic(network)).toMatchObject({
    items: [{ broker: "eu" }],
    unreachable: [{ broker: "us", error: expect.stringContaining(error) }],
  });
});

test("does not ask AWS about an emulated broker", async () => {
  const broker = createFakeBroker(local, "us", () => ({}));
  // Without credentials, no request can leave even if the check fails.
  const credentials = () => Promise.reject(new Error("AWS was called"));
  const setup = { region, endpoints: {}, credentials };
  const { unreachable } = await listTraffic(toNetwork([{ ...broker, setup }]));
  expect(unreachable[0]?.error).toContain("AWS_ENDPOINT_URL_CLOUDWATCH");
});

function createBroker(input: NetworkInput, name: string, cloudwatch: string): AdminBroker {
  const broker = createFakeBroker(input, name, () => ({}));
  return {
    ...broker,
    setup: { ...broker.setup, endpoints: { cloudwatch } },
  };
}

/** Gives every metric a sum of 120 at each of the times. */
function answer({ MetricDataQueries }: Request, StatusCode: string, ...Timestamps: number[]) {
  const Values = Timestamps.map(() => 120);
  return {
    MetricDataResults: MetricDataQueries.map(({ Id }) => ({ Id, StatusCode, Timestamps, Values })),
  };
}

async function serveCloudWatch(respond: (request: Request) => object) {
  const requests: Request[] = [];
  const server = createServer(async (message, response) => {
    const request = (await json(message)) as Request;
    requests.push(request);
    const body = respond(request);
    response.writeHead("__type" in body ? 400 : 200).end(JSON.stringify(body));
  });
  onTestFinished(() => close(server));
  return { endpoint: await listen(server, 0), requests };
}
