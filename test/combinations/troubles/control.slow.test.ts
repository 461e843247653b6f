// A function is never worse off with SpanMQ than with a plain SQS handler.

import { expect, test } from "vitest";
import { buildArn } from "../../../local/resources/resource-type.ts";
import { runsReleaseTests } from "../../support/release-only.ts";
import { never } from "../../support/virtual-aws/applications.ts";
import { sleep } from "../../support/virtual-aws/running-clock.ts";
import { control, forms } from "./forms.ts";
import { type Job, region, startForms, type Variation } from "./world.ts";

type World = Awaited<ReturnType<typeof startForms>>;

interface Trouble extends Variation {
  /** CI runs only these rows. */
  readonly isSample?: true;
  work(job: Job): unknown;
  play(world: World): unknown;
  /** This message always crashes, so it is not healthy. */
  readonly poison?: number;
  /** These forms must also have no dead letter and no repeated effect. */
  readonly flawless: readonly (keyof typeof forms)[];
}

const oneByOne = ["single", "limited", "once", "transactional", "undeclared", "middy"] as const;
const counting = [...oneByOne, "batch", "middybatch"] as const;

const hangOnce = ({ number, run, connection }: Job) =>
  connection(() => (number === 1 && run === 1 ? never() : sleep(100)));

const troubles: Record<string, Trouble> = {
  "one query hangs, and holds the only connection": {
    work: hangOnce,
    async play({ send }) {
      for (let minute = 0; minute < 20; minute += 1) await sleep(60_000).then(() => send(1));
    },
    flawless: [...counting, "lowlimit", "onceinlambda"],
  },
  "one query hangs in a FIFO queue": {
    isFifo: true,
    work: hangOnce,
    async play({ send }) {
      for (let minute = 0; minute < 10; minute += 1) await sleep(60_000).then(() => send(4));
    },
    flawless: [...oneByOne, "lowlimit", "onceinlambda"],
  },
  // The deadline leaves no time for the receipt of message 0, so it is owed until the exit.
  "one query hangs, and the standby is promoted later": {
    isSample: true,
    hasStandby: true,
    work: hangOnce,
    async play({ aws, send, drain, promote }) {
      // The broker routes the first two messages separately, but they must share a batch.
      for (const name of ["control", ...Object.keys(forms)])
        aws.throttledFunctions.add(buildArn("lambda", region, `function:${name}`));
      send(1);
      await sleep(2_000);
      send(1);
      await sleep(2_000);
      aws.throttledFunctions.clear();
      await sleep(60_000);
      send(1);
      await drain();
      await sleep(60_000);
      await promote();
    },
    flawless: [...oneByOne, "lowlimit"],
  },
  "200 jobs of four seconds share the connection": {
    work: ({ connection }) => connection(() => sleep(4_000)),
    play: ({ send }) => send(200),
    flawless: oneByOne,
  },
  "the database refuses queries for eight minutes": {
    work: ({ minute }) => (minute < 8 ? Promise.reject(new Error("refused")) : sleep(100)),
    play: ({ send }) => send(20),
    flawless: counting,
  },
  "the database hangs for fourteen minutes": {
    work: ({ minute, connection }) => connection(() => (minute < 14 ? never() : sleep(100))),
    play: ({ send }) => send(20),
    flawless: counting,
  },
  "Lambda throttles the function for twenty minutes": {
    work: () => sleep(100),
    async play({ aws, send }) {
      aws.failService(region, "lambda-invocations");
      send(20);
      await sleep(20 * 60_000);
      aws.restore(region);
    },
    flawless: counting,
  },
  "the process crashes once": {
    work: ({ number, run, crash }) =>
      sleep(100 + number).then(() => (number === 3 && run === 1 ? crash() : undefined)),
    play: ({ send }) => send(20),
    flawless: ["once", "transactional"],
  },
  "one message always crashes the process": {
    work: ({ number, crash }) =>
      sleep(100 + number).then(() => (number === 3 ? crash() : undefined)),
    play: ({ send }) => send(20),
    poison: 3,
    flawless: [],
  },
};

for (const [title, trouble] of Object.entries(troubles))
  test.runIf(trouble.isSample ?? runsReleaseTests)(`when ${title}`, () => compare(trouble));

async function compare({ work, play, poison, flawless, ...variation }: Trouble): Promise<void> {
  const world = await startForms({ control, ...forms }, work, variation);
  await play(world);
  await world.drain();
  const countHealthy = (numbers: number[]) => numbers.filter((each) => each !== poison).length;
  const plain = world.getResult("control");
  for (const name of Object.keys(forms)) {
    const { lost, waiting, deadLetters, repeats } = world.getResult(name);
    const isFlawless = flawless.includes(name as never);
    expect.soft({ lost, waiting }, name).toEqual({ lost: [], waiting: [] });
    expect
      .soft(countHealthy(deadLetters), `healthy dead letters of ${name}`)
      .toBeLessThanOrEqual(isFlawless ? 0 : countHealthy(plain.deadLetters));
    if (poison !== undefined) expect.soft(deadLetters, name).toContain(poison);
    expect
      .soft(repeats, `repeated effects of ${name}`)
      .toBeLessThanOrEqual(isFlawless ? 0 : plain.repeats);
    for (const group of variation.isFifo ? [0, 1] : []) {
      const order = [...new Set(world.listEffects(name))].filter((each) => each % 2 === group);
      expect.soft(order, `order of ${name}`).toEqual(order.toSorted((left, right) => left - right));
    }
  }
}
