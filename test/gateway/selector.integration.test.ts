import rhea from "rhea";
import { expect, test } from "vitest";
import { createSelector } from "../../core/selector/create-selector.ts";
import { fromArtemisSelector } from "../../gateway/jms/consumer-request.ts";
import { soon, startGateway } from "./jms/fake-gateway.ts";

const properties = {
  "my-prop": { type: "int", value: 1 },
  'a "b"': { type: "string", value: "it's" },
  and: { type: "string", value: "3" },
  n: { type: "int", value: 3 },
} as const;

test.for([
  ['"my-prop" = 1', true],
  ['"my-prop" = 2', false],
  ['"my-prop" = n-2', true],
  [`"a ""b""" IN ('it''s') AND "and" LIKE '3'`, true],
  [`"n" = 3 AND JMSMessageID = 'ID:AMQP_NO_PREFIX:id'`, true],
  ["hyphenated_props:my-prop = 1", true],
  ["hyphenated_props:my-prop = n - 2", true],
  ["hyphenated_props:my-prop = n-2", false],
  ['convert_string_expressions:hyphenated_props:"and" = 3 AND my-prop = 1', true],
  ['hyphenated_props:convert_string_expressions:"and" = 3', true],
  ["my-prop = 1", false],
] as const)("%s is %s", ([selector, expected]) => {
  const matches = (text: string) => createSelector(text)({ id: "id", properties });
  expect(matches(fromArtemisSelector(selector))).toBe(expected);
  expect(matches(`(${fromArtemisSelector(selector)}) AND JMSMessageID <> 'other'`)).toBe(expected);
  expect(matches(`(${fromArtemisSelector(selector)}) AND JMSMessageID <> 'id'`)).toBe(false);
});

test("changes only a selector in Artemis's syntax", () => {
  expect(fromArtemisSelector(`a = '"'`)).toBe(`a = '"'`);
  expect(fromArtemisSelector('"a" = 1')).not.toBe('"a" = 1');
});

test("announces such a selector, and gives the column of a mistake", async () => {
  const { client, broker } = await startGateway();
  const consume = (selector: string) =>
    client.createConsumer({ address: "q", filter: rhea.filter.selector(selector) });
  await expect(consume('"my-prop" = ')).rejects.toMatchObject({
    condition: "amqp:invalid-field",
    description: expect.stringContaining("column 13"),
  });
  consume('"my-prop" = 1').catch(() => {});
  await soon(() => JSON.stringify(broker.events)).toContain(
    JSON.stringify(fromArtemisSelector('"my-prop" = 1')),
  );
});
