import type { Expression, Selector } from "../language/tree.ts";
import { Cursor, type SelectorError, SelectorSyntaxError } from "./cursor.ts";
import { parseCondition } from "./grammar.ts";
import type { NameSyntax } from "./tokens.ts";

const convertStringsPrefix = "convert_string_expressions:";
const hyphensPrefix = "hyphenated_props:";
const artemisPrefixes = new RegExp(`^(?:${convertStringsPrefix}|${hyphensPrefix})*`);
const wrapperProperty = "SpanMQ_ArtemisSelector";

/**
 * Parses a JMS selector as ActiveMQ does, so `NOT a = 5` means `(NOT a) = 5`. An empty string is a
 * syntax error, so callers must handle the absence of a selector themselves.
 *
 * @example
 * parseSelector("region = 'eu' AND amount > 1000");
 * parseSelector("amount >"); // { fault: "selector-syntax", column: 9, expected: "a value", … }
 */
export function parseSelector(text: string): Selector | SelectorError {
  const prefix = text.startsWith(convertStringsPrefix) ? convertStringsPrefix : "";
  try {
    return unwrap(parse(text, prefix, "plain"));
  } catch (thrown) {
    if (thrown instanceof SelectorSyntaxError) return thrown.error;
    throw thrown;
  }
}

/**
 * Marks a selector that names properties as Artemis can: `"a-b" = 1` or `hyphenated_props:a-b = 1`.
 * The result is stored and sent to peers. It is a valid ActiveMQ selector too.
 */
export function wrapArtemisSelector(text: string): string {
  return `TRUE OR ${wrapperProperty} = '${text.replaceAll("'", "''")}'`;
}

function parse(text: string, prefixes: string, names: NameSyntax): Selector {
  return {
    condition: parseCondition(new Cursor(text, prefixes.length, names)),
    convertStrings: prefixes.includes(convertStringsPrefix),
  };
}

/** Replaces a marked selector with its meaning, also after it has been narrowed with AND. */
function unwrap(selector: Selector): Selector {
  const { condition } = selector;
  if (condition.op === "and") {
    const parts = condition.terms.map((term) => unwrap({ ...selector, condition: term }));
    return {
      condition: { op: "and", terms: parts.map((part) => part.condition) },
      convertStrings: parts.some((part) => part.convertStrings),
    };
  }
  const wrapped = readWrappedText(condition);
  if (wrapped === undefined) return selector;
  const [prefixes = ""] = artemisPrefixes.exec(wrapped) ?? [];
  return parse(wrapped, prefixes, prefixes.includes(hyphensPrefix) ? "hyphenated" : "quoted");
}

function readWrappedText(condition: Expression): string | undefined {
  if (condition.op !== "or" || condition.terms.length !== 2) return undefined;
  const [first, second] = condition.terms;
  if (first?.op !== "literal" || first.value !== true || second?.op !== "=") return undefined;
  const { left, right } = second;
  if (left.op !== "property" || left.name !== wrapperProperty) return undefined;
  return right.op === "literal" && typeof right.value === "string" ? right.value : undefined;
}
