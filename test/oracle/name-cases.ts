import { readRecordings } from "./recording.ts";

export interface NameCase {
  readonly id: string;
  readonly category: string;
  readonly input: Readonly<Record<string, unknown>>;
  readonly output: unknown;
}

export const namesFile = "activemq/names.json";
export const nameCases = readRecordings<NameCase>(namesFile, "cases");

export function selectCases(
  category: string,
  matches: (input: NameCase["input"]) => boolean = () => true,
): readonly NameCase[] {
  return (nameCases ?? []).filter(
    (nameCase) => nameCase.category === category && matches(nameCase.input),
  );
}
