// Every scenario here also passes the rules of `checkAnswers`.
import { describe, expect, test } from "vitest";
import type { FlowExplanation } from "../../../admin/index.ts";
import { getVerdict } from "../../../admin/why/verdict.ts";
import { minuteMs } from "../../support/durations.ts";
import { keepInCiIf } from "../../support/release-only.ts";
import { seed } from "../../support/seed.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { startIncident } from "./incident.ts";
import { checkAnswers } from "./rules.ts";
import { earliestAgeMs, generateScenario, type Scenario } from "./scenario.ts";

const plain: Scenario = {
  seed: 1,
  network: "pair",
  destination: "queue://docs",
  from: "us",
  consumers: [],
  ageMs: minuteMs,
};
const follow = (changes: Partial<Scenario>) => checkAnswers({ ...plain, ...changes });
const listCauses = (answer?: FlowExplanation) => answer?.routes.flatMap(({ causes }) => causes);
const listCodes = (answer?: FlowExplanation) =>
  listCauses(answer)?.flatMap(({ blocking, code }) => (blocking ? code : []));

test.for([0, 1, 2, 3, 4, 5])("the answers are true in random state %d", async (index, { skip }) => {
  keepInCiIf(index < 2, skip);
  await checkAnswers(generateScenario(seed + index));
});

test("a busy network flows at every point between two ticks", async () => {
  const { admin, send } = await startIncident({ ...plain, consumers: ["eu"] });
  for (let elapsedMs = 0; elapsedMs < 3 * minuteMs; elapsedMs += 7_000) {
    await send();
    expect(listCodes(await admin.why({ destination: "docs", from: "us" }))).toEqual([]);
    await sleep(7_000);
  }
});

describe("a promotion", () => {
  test.for(["us", "eu"] as const)(
    "strands the demoted broker's consumer, asked at %s",
    async (from, { skip }) => {
      keepInCiIf(from === "eu", skip);
      const [before, after] = await follow({ from, consumers: ["us"], promotion: "returned" });
      expect(before?.summary).toBe(
        `Messages for queue://docs at ${from} wait at eu, because their consumer is at a demoted ` +
          "broker. The queue at eu holds 1.",
      );
      expect(listCodes(before)).toEqual(["consumer-demoted"]);
      expect(listCauses(before)?.[0]).toMatchObject({
        fix: "Consume at eu, or end the promotion.",
        command: ["promote", "--end", "--from", "us", "--to", "eu"],
      });
      expect(JSON.stringify(before)).not.toContain("--planned");
      expect(after?.flows).toBe(true);
    },
  );

  test.for(["returned", "planned"] as const)(
    "that is %s strands the demoted broker's function",
    async (promotion, { skip }) => {
      keepInCiIf(promotion === "returned", skip);
      const answers = await follow({ functions: ["us"], promotion });
      expect(answers.map(listCodes)).toEqual([["consumer-demoted"], []]);
    },
  );

  test("flows to the promoted broker's function, beside the demoted one's", async () => {
    const answers = await follow({ functions: ["us", "eu"], promotion: "returned" });
    expect(answers.map(listCodes)).toEqual([[]]);
  });

  test("can end with a message at the standby, behind a stopped link", async () => {
    const answers = await follow({
      consumers: ["us"],
      promotion: "returned",
      stoppedLink: "eu -> us",
    });
    expect(answers.map(listCodes)).toEqual([["consumer-demoted"], ["link-stopped"], []]);
  });

  test("moves the messages even if they have no consumer", async () => {
    const [answer] = await follow({ promotion: "planned" });
    expect(answer?.summary).toContain("wait for a consumer at eu.");
  });

  test("hides no outage of the promoted broker behind the failing link", async () => {
    const failure = { at: "eu", service: "lambda-invocations", mode: "error" } as const;
    const [answer] = await follow({ consumers: ["eu"], promotion: "planned", failure });
    expect(listCodes(answer)).toEqual(["broker-down", "link-failing"]);
  });
});

describe("a bridge", () => {
  const outbox = { destination: "queue://outbox", ageMs: 0 } as const;

  test.for([
    ["queue://outbox", "outbox"],
    ["topic://audit", "audit"],
  ] as const)("of %s is started and then resumed", async ([destination, name], { skip }) => {
    keepInCiIf(name === "audit", skip);
    const answers = await follow({ destination, bridgeCommands: ["pause", "stop"] });
    const results = answers.map((answer) => {
      const [cause] = listCauses(answer)?.filter(({ blocking }) => blocking) ?? [];
      return [answer.flows, ...answer.routes.map(getVerdict), cause?.message, cause?.command];
    });
    expect(results).toEqual([
      [false, "blocked", `Bridge ${name} at eu is stopped.`, ["bridge", "start", name]],
      [false, "paused", `Bridge ${name} at eu is paused.`, ["bridge", "resume", name]],
      [true, "flows", undefined, undefined],
    ]);
  });

  test("blocks no queue that another consumer reads, and is listed by its name", async () => {
    const scenario = { ...plain, ...outbox, consumers: ["eu"], bridgeCommands: ["pause"] } as const;
    const { admin } = await startIncident(scenario);
    const answer = await admin.why({ destination: "outbox", from: "us" });
    expect(answer.flows).toBe(true);
    expect(listCauses(answer)).toContainEqual(expect.objectContaining({ code: "paused" }));
    const { items } = await admin.listConsumers({ broker: "eu" });
    const declared = items.filter(({ kind }) => kind === "declared");
    expect(declared.map(({ name }) => name).sort()).toEqual(["bridge audit", "bridge outbox"]);
  });

  test("that cannot reach its target has its parked message counted", async () => {
    const [answer] = await follow({ ...outbox, failure: { at: "archive", mode: "error" } });
    expect(listCodes(answer)).toEqual(["bridge-failing"]);
  });
});

describe("an outage", () => {
  const lambda = { at: "us", service: "lambda-invocations", mode: "error" } as const;
  const homed = { destination: "queue://steps.fifo" } as const;

  test("of SNS shows before the broker reports it", async () => {
    const failure = { at: "eu", service: "sns", mode: "error" } as const;
    const [answer] = await follow({ destination: "topic://news", consumers: ["eu"], failure });
    expect(listCodes(answer)).toContain("sns-unreachable");
  });

  test.for([
    ["lambda-polling", "us", "queue://docs", "lambda-unreachable"],
    ["lambda-invocations", "eu", "topic://news", "lambda-unreachable"],
    ["sqs", "eu", "topic://news", "broker-unreachable"],
  ] as const)(
    "of %s shows before %s counts as down",
    async ([service, at, destination, code], { skip }) => {
      keepInCiIf(service !== "lambda-invocations", skip);
      const failure = { at, service, mode: "error" } as const;
      const [answer] = await follow({
        destination,
        consumers: ["eu"],
        failure,
        ageMs: earliestAgeMs,
      });
      expect(listCodes(answer)).toEqual([code]);
    },
  );

  test("of Lambda shows early for a bridge of the producer's own topic", async () => {
    const changes = { destination: "topic://audit", from: "eu", ageMs: earliestAgeMs } as const;
    const [answer] = await follow({ ...changes, failure: { ...lambda, at: "eu" } });
    expect(listCodes(answer)).toEqual(["lambda-unreachable"]);
  });

  test("of Lambda has a subscription's event counted in the feed", async () => {
    const [answer] = await follow({
      destination: "topic://orders",
      consumers: ["eu"],
      failure: lambda,
    });
    expect(listCodes(answer)).toContain("broker-down");
  });

  test("of a home is not blamed on a consumer that it could not register", async () => {
    const [answer] = await follow({ ...homed, consumers: ["eu"], failure: lambda });
    expect(listCodes(answer)).toEqual(["broker-down"]);
  });

  test("leaves a broker catching up", async () => {
    const [, answer] = await follow({ consumers: ["eu"], failure: lambda });
    expect(listCauses(answer)).toContainEqual(expect.objectContaining({ code: "catching-up" }));
  });

  test("of the peer keeps a started link failing", async () => {
    const failure = { at: "us", service: "dynamodb", mode: "error" } as const;
    const changes = { from: "eu", consumers: ["us"], stoppedLink: "eu -> us", failure } as const;
    const [, answer] = await follow({ ...homed, ...changes });
    expect(listCodes(answer)).toContain("link-failing");
  });
});
