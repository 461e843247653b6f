import { SendMessageCommand, SQSClient } from "@aws-sdk/client-sqs";
import { expect, onTestFinished, test, vi } from "vitest";
import { connectAdmin } from "../../admin/index.ts";
import { connect } from "../../client/index.ts";
import { getFunctionAccessKey } from "../../local/http/function-key.ts";
import { startNetwork } from "../../local/network.ts";
import { eventually } from "../support/eventually.ts";
import { runsReleaseTests } from "../support/release-only.ts";

const region = "us-east-1";

test("the client and the admin API work, and a bare command is refused", async () => {
  const lines: string[] = [];
  for (const stream of [process.stdout, process.stderr])
    vi.spyOn(stream, "write").mockImplementation((line) => lines.push(String(line)) > 0);
  onTestFinished(() => void vi.restoreAllMocks());
  const network = await startNetwork(
    {
      network: "trust",
      brokers: {
        us: { region, topics: ["a", "b"], networkConnectors: [{ name: "us-eu", to: "eu" }] },
        eu: { region: "eu-west-1" },
      },
    },
    { logLevel: "WARN" },
  );
  onTestFinished(() => network.stop());
  // With a function's key, the broker sees a client, and not the account's root user.
  const accessKeyId = getFunctionAccessKey(region, "shop");
  const env = { ...network.environmentFor(region), AWS_ACCESS_KEY_ID: accessKeyId };
  const options = { network: "trust", broker: "us", env };
  const listRefusals = () => lines.filter((line) => line.includes('"verdict":"refused"'));

  const connection = await connect({ ...options, clientID: "billing" });
  onTestFinished(() => connection.close());
  for (const topic of ["a", "b"]) {
    await (await connection.subscribeDurable(topic, "audit", () => {})).close();
    await connection.unsubscribe("audit");
  }
  const admin = await connectAdmin(options);
  const link = "us:us-eu";
  expect(await admin.stopLink(link)).toMatchObject({ state: "stopped" });
  expect(listRefusals()).toEqual([]);

  const credentials = { accessKeyId, secretAccessKey: "test" };
  const sqs = new SQSClient({ region, endpoint: network.endpoints.sqs, credentials });
  onTestFinished(() => sqs.destroy());
  await sqs.send(
    new SendMessageCommand({
      QueueUrl: `${network.endpoints.sqs}/000000000000/spanmq-trust-us-sys-control`,
      MessageBody: JSON.stringify({ event: "command", link, run: "start", counter: Date.now() }),
    }),
  );
  await eventually(listRefusals).toEqual([expect.stringContaining('"senderId":"AROALOCAL:shop"')]);
  expect((await admin.listLinks()).items).toMatchObject([{ link, state: "stopped" }]);
});

test.runIf(runsReleaseTests)(
  "a restricted durable subscriber receives its backlog and unsubscribes",
  async () => {
    const network = await startNetwork({
      network: "granted",
      brokers: { us: { region, topics: ["a"] } },
    });
    onTestFinished(() => network.stop());
    const env = network.environmentFor(region);
    const connection = await connect({
      network: "granted",
      broker: "us",
      env,
      clientID: "billing",
    });
    onTestFinished(() => connection.close());
    const first = await connection.subscribeDurable("a", "audit", () => {});
    await connection.ready();
    await first.close();
    await connection.publish("a", "kept");
    const bodies: unknown[] = [];
    const second = await connection.subscribeDurable(
      "a",
      "audit",
      ({ text }) => void bodies.push(text),
    );
    await eventually(() => bodies).toEqual(["kept"]);
    await second.close();
    await connection.unsubscribe("audit");
  },
);
