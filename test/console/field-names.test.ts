import { expect, test } from "vitest";
import { nameFields } from "../../cli/console/field-names.ts";

test.for([
  ["choose a target with --to", 'choose a target with the field "Send to"'],
  ["redrive it without --to", 'redrive it without the field "Send to"'],
  ["use --to topic://a.b.", 'use topic://a.b in the field "Send to".'],
  ["Test an event with --property.", 'Test an event with the field "Message properties".'],
  ["a waiting one with --peek.", 'a waiting one with the button "Explain a waiting message".'],
  ['with --force of "spanmq dlq".', 'with --force of "spanmq dlq".'],
  ["run: spanmq promote --from us --to eu", "run: spanmq promote --from us --to eu"],
] as const)("rewrites %s", ([advice, expected]) => {
  expect(nameFields(advice)).toBe(expected);
});
