import { expect, test } from "vitest";
import { rowNames } from "../../bench/activemq/rows.ts";
import { help, parts, readOptions, UsageError } from "../../bench/options.ts";

test("measures every part with 1,000 messages by default", () => {
  expect(readOptions([])).toEqual({
    messages: 1_000,
    only: parts,
    rows: rowNames,
    json: false,
    assert: false,
  });
});

test("--only can be repeated", () => {
  expect(
    readOptions(["--only", "cpu", "--only", "calls", "--json", "--messages", "20", "--assert"]),
  ).toEqual({
    messages: 20,
    only: ["cpu", "calls"],
    rows: rowNames,
    json: true,
    assert: true,
  });
});

test("--counted leaves out the timed parts", () => {
  expect(readOptions(["--counted"])).toMatchObject({
    only: [
      "calls",
      "cost",
      "control",
      "growth",
      "linger",
      "model",
      "standby",
      "protected",
      "relay",
      "bundles",
    ],
  });
});

test("--row selects rows of the part activemq", () => {
  expect(readOptions(["--row", "send", "--row", "commit"])).toMatchObject({
    only: ["activemq"],
    rows: ["send", "commit"],
  });
});

test("--case selects cases of the part busy", () => {
  expect(readOptions(["--case", "mix-folds", "--rate", "100"])).toMatchObject({
    only: ["busy"],
    cases: ["mix-folds"],
    rate: 100,
  });
});

test("--help lists every part", () => {
  expect(readOptions(["--help"])).toBe("help");
  for (const part of parts) expect(help).toContain(`\n  ${part} `);
});

test.for([
  {
    rule: "no number",
    args: ["--messages", "many"],
    says: "--messages many: give a multiple of 10, such as --messages 500",
  },
  {
    rule: "a batch that isn't full",
    args: ["--messages", "15"],
    says: "--messages 15: give a multiple of 10, such as --messages 500",
  },
  {
    rule: "no message at all",
    args: ["--messages", "0"],
    says: "--messages 0: give a multiple of 10, such as --messages 500",
  },
  {
    rule: "an unknown part",
    args: ["--only", "speed"],
    says: "--only speed: there is no such part; the parts are selectors, names, calls, cost, control, growth, cpu, functions, binary, heap, throughput, client, linger, startup, handler, local, dev, gateway, activemq, subscribers, bridge, large, replies, outage, model, wildcards, standby, protected, relay, sidecar, drain, promotion, destinations, busy, bundles",
  },
  { rule: "an unknown row", args: ["--row", "fast"], says: "--row fast: there is no such row" },
  { rule: "an unknown case", args: ["--case", "mix"], says: "--case mix: there is no such case" },
  { rule: "a rate of zero", args: ["--rate", "0"], says: "--rate 0: give a whole number" },
  { rule: "an unknown option", args: ["--jason"], says: "Unknown option '--jason'" },
  { rule: "an argument", args: ["calls"], says: "Unexpected argument 'calls'" },
])("refuses $rule", ({ args, says }) => {
  expect(() => readOptions(args)).toThrow(UsageError);
  expect(() => readOptions(args)).toThrow(says);
});
