import { beforeEach, describe, expect, test } from "vitest";
import { connect } from "../../client/index.ts";
import { openers, type StubAws, startStubAws, stubBroker } from "./stub-aws.ts";

const { network, region } = stubBroker;
const featuresOf09 = ["scheduled", "summary", "pause", "subscriptionPause"];
const advice = /broker a of network .* is too old .* upgrade it first.*cdk deploy/;

let aws: StubAws;
let env: Record<string, string>;

beforeEach(async () => {
  aws = await startStubAws();
  env = {
    AWS_ENDPOINT_URL: `http://127.0.0.1:${aws.port}`,
    AWS_ACCESS_KEY_ID: "test",
    AWS_SECRET_ACCESS_KEY: "test",
  };
  aws.oldBroker = { name: "a", features: featuresOf09 };
});

test.for([
  ["0.2", undefined],
  ["0.9", featuresOf09],
] as const)("connect refuses a broker of %s, and says what to do", async ([, features]) => {
  aws.oldBroker = { name: "a", features };
  await expect(connect({ ...stubBroker, env })).rejects.toMatchObject({
    code: "BROKER_TOO_OLD",
    message: expect.stringMatching(advice),
  });
  expect(aws.calls.map(({ action }) => action)).toEqual(["GetItem"]);
});

test("connect accepts a broker that has a release number in place of features", async () => {
  aws.oldBroker = { name: "a", features: undefined, upgrade: { from: 16, to: 16, settlesAt: 0 } };
  const client = await connect({ ...stubBroker, env });
  await expect(client.close()).resolves.toBeUndefined();
});

test.for(["admin", "gateway", "bridge between brokers"])("the %s refuses it too", async (name) => {
  await expect(openers[name]?.(env)).rejects.toThrow(advice);
});

describe("a failover connection", () => {
  test("uses another broker, and reports the old one", async () => {
    const brokers = ["a", "b"].map((broker) => ({ broker, region }));
    const problems: Error[] = [];
    await using connection = await connect({
      network,
      brokers,
      env,
      onProblem: (problem) => problems.push(problem),
    });
    expect(connection.broker).toBe("b");
    expect(problems).toContainEqual(
      expect.objectContaining({
        code: "BROKER_UNAVAILABLE",
        cause: expect.objectContaining({ code: "BROKER_TOO_OLD" }),
      }),
    );
  });

  test("says what to do if it has no other broker", async () => {
    const connecting = connect({
      network,
      brokers: [{ broker: "a", region }],
      env,
      onProblem() {},
    });
    await expect(connecting).rejects.toThrow(advice);
  });
});
