import * as v from "valibot";
import { expect, test } from "vitest";
import * as z from "zod";
import { checkJson, type StandardSchema } from "../../client/message/schema.ts";

const secret = "078-05-1120";
const quoteAll: StandardSchema = {
  "~standard": { validate: (value) => ({ issues: [{ message: `got ${JSON.stringify(value)}` }] }) },
};

test.for<[string, StandardSchema, unknown]>([
  [
    'ssn: Invalid type: Expected number but received "…"',
    v.object({ ssn: v.number() }),
    { ssn: secret },
  ],
  [
    "1: Invalid value: Expected >=50 but received …",
    v.array(v.pipe(v.number(), v.minValue(50))),
    [50, 5],
  ],
  ['Invalid email: Received "…"', v.pipe(v.string(), v.toLowerCase(), v.email()), "Ann Lee"],
  [
    "ssn: Invalid input: expected number, received string",
    z.object({ ssn: z.number() }),
    { ssn: secret },
  ],
  ['Unrecognized keys: "…", "amout"', z.strictObject({}), { [secret]: 1, amout: 2 }],
  [
    "….größe: too small",
    z.record(z.string(), z.object({ größe: z.number().min(1, "too small") })),
    { "ann@example.com": { größe: 0 } },
  ],
  [
    "…: Invalid input: expected number, received string",
    z.record(z.string(), z.number()),
    { DE89370400440532013000: "x" },
  ],
  ["q: Too small: expected number to be >0", z.object({ q: z.number().positive() }), { q: 0 }],
  [
    "Invalid value: Expected >=1970-01-01T00:00:00.000Z but received …",
    v.pipe(
      v.string(),
      v.transform((text) => new Date(text)),
      v.minValue(new Date(0)),
    ),
    "1961-08-04",
  ],
  ['got {"a":["…",…],"b":""}', quoteAll, { a: ['Ann "A"\nLee', 17], b: "" }],
  ["invalid value", quoteAll, secret.repeat(1_000)],
])("describes a refused body without its values: %s", async ([expected, schema, body]) => {
  expect(await checkJson(schema, JSON.stringify(body))).toEqual({
    fault: `the body does not match the schema: ${expected}`,
  });
});
