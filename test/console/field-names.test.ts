import { expect, test } from "vitest";
import { nameFields } from "../../cli/console/field-names.ts";

test.for([
  ["choose a target with --to", 'choose a target with the field "Send to"'],
  ["redrive it without --to", 'redrive it without the field "Send to"'],
  ["use --to topic://a.b.", 'use topic://a.b in the field "Send to".'],
  ["Test an event with --property.", 'Test an event in the field "Message properties".'],
  ["run: spanmq promote --from us --to eu", "run: spanmq promote --from us --to eu"],
] as const)("rewrites %s", ([advice, expected]) => {
  expect(nameFields(advice)).toBe(expected);
});
