import { GetQueueAttributesCommand } from "@aws-sdk/client-sqs";
import { Grant } from "aws-cdk-lib/aws-iam";
import { expect, test } from "vitest";
import { dynamoStore, once, type SpanMqMessage } from "../../../client/index.ts";
import { getOnceKey } from "../../../core/delivery/claim-keys.ts";
import { auditActions } from "../../../infra/constructs/audit-table.ts";
import { eventually } from "../../support/eventually.ts";
import { createSession } from "../../support/iam/recorder.ts";
import { createApplicationRole } from "../../support/iam/roles.ts";
import { twoRegions, useNetwork } from "../test-network.ts";

const { clients, connectTo, env } = useNetwork(twoRegions());

async function countJobs(broker: string): Promise<number> {
  const QueueUrl = `http://sqs/000000000000/spanmq-test-${broker}-q-jobs`;
  const AttributeNames = [
    "ApproximateNumberOfMessages",
    "ApproximateNumberOfMessagesNotVisible",
  ] as const;
  const { Attributes = {} } = await clients(broker).sqs.send(
    new GetQueueAttributesCommand({ QueueUrl, AttributeNames: [...AttributeNames] }),
  );
  return AttributeNames.reduce((sum, name) => sum + Number(Attributes[name]), 0);
}

test("a consumer with once handles new messages and expired claims, and skips duplicates", async () => {
  const [us, eu] = [await connectTo("us"), await connectTo("eu")];
  // Any audit table works, so the test uses the broker's.
  const table = "spanmq-test-eu-sys-audit";
  const role = createApplicationRole(twoRegions(), "eu", (grantee, { local }) =>
    Grant.addToPrincipal({
      grantee,
      actions: [...auditActions],
      resourceArns: [local.tableArn(table)],
    }),
  );
  const store = dynamoStore({ table, env: { ...env("eu"), ...createSession(role) } });

  /** Claims a copy of the message as another consumer, just before this consumer handles it. */
  const done = new Set<string>();
  const simulateOtherConsumer = async ({ id, text }: SpanMqMessage, now: number) => {
    if (text === "free" || done.has(id)) return;
    done.add(id);
    const claim = {
      key: getOnceKey("queue://jobs", id),
      owner: id,
      attempt: "another's",
      plan: null,
    };
    await store.claim([claim], now - 4_000);
    if (text === "done") await store.settle([claim], now);
  };
  const handled: string[] = [];
  const handle = ({ text, redelivered }: SpanMqMessage) =>
    handled.push(redelivered ? `${text}, again` : text);
  // The reorder fault needs a batch, so the messages wait in a backlog first.
  for (const text of ["done", "dead", "free"]) await us.send("jobs", text);
  await eventually(() => countJobs("us")).toBe(3);
  await eu.consume("queue://jobs", async (message) => {
    // The other claim expires in one second. With a fixed time, it outlasts even a slow call.
    const now = Date.now();
    await simulateOtherConsumer(message, now);
    return once(handle, { store, handlerTimeout: 1, now: () => now })(message);
  });
  // A lost claim response can also cause "free" to be redelivered.
  await eventually(() =>
    handled.map((text) => text.replace("free, again", "free")).toSorted(),
  ).toEqual(["dead, again", "free"]);
  await eventually(() => countJobs("eu")).toBe(0);
  expect(handled).toHaveLength(2);
});
