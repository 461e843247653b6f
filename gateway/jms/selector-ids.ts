const literal = "'(?:[^']|'')*'";
const eachLiteral = new RegExp(literal, "g");

/**
 * Returns a function that converts each id with which a selector compares one of the headers.
 *
 * @param convert Gets and returns the text between the quotes.
 */
export function createIdConverter(
  headers: readonly string[],
  convert: (id: string) => string,
): (selector: string) => string {
  const comparison = String.raw`\b(?:${headers.join("|")})\s*(?:=|<>|(?:NOT\s+)?IN\s*\()(?:[\s,]*${literal})+`;
  // Other literals match too, so that their text is never taken for a comparison.
  const comparisonOrLiteral = new RegExp(`(${comparison})|${literal}`, "gi");
  return (selector) =>
    selector.replace(comparisonOrLiteral, (text, compared: string | undefined) =>
      compared ? compared.replace(eachLiteral, (id) => `'${convert(id.slice(1, -1))}'`) : text,
    );
}
