import { expect, test } from "vitest";
import { spanMqSource, spanMqTarget } from "../../bridge/index.ts";
import { startStubAws, stubBroker } from "../client/stub-aws.ts";

test.for(Object.entries({ spanMqSource, spanMqTarget }))(
  "%s warns of a mistyped scheme, and connects",
  async ([, createEnd]) => {
    const endpoint = `http://127.0.0.1:${(await startStubAws()).port}`;
    const credentials = { accessKeyId: "key", secretAccessKey: "secret" };
    const warnings: string[] = [];
    const context = { onAbandoned() {}, reportWarning: (text: string) => warnings.push(text) };
    for (const destination of ["qeue://jobs", "queue://jobs"]) {
      const end = createEnd({ ...stubBroker, endpoint, credentials, destination });
      await (await end.connect(context as never)).close();
    }
    expect(warnings).toEqual([expect.stringContaining('"qeue://jobs" is read as')]);
  },
);
