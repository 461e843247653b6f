import { existsSync, globSync, readFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { describe, expect, test } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { getReference } from "../../scripts/reference/cached.ts";
import { type Example, listExamples, listUndocumented } from "../../scripts/reference/comments.ts";
import { referenceFolder } from "../../scripts/reference/pages.ts";
import { compileSnippets } from "../support/compile-snippets.ts";

const { pagesFolder: folder, readModel } = await getReference();
const reference = await readModel();
const pages = globSync("**/*.md", { cwd: folder });
const readPage = (page: string) => readFileSync(join(folder, page), "utf8");
const read = (entry = "") => readPage(join("spanmq", entry, "README.md"));

describe("the API reference", () => {
  test("has a page for each entry point", () => {
    const entries = Object.keys(manifest.exports).filter((path) => /^\.(\/\w+)?$/.test(path));
    const expected = entries.map((path) => join("spanmq", path));
    // TypeDoc gives an entry point a folder only if it also has a page of unexported types.
    const names = pages.map((page) => page.replace(/(\/README)?\.md$/, ""));
    expect(names).toEqual(expect.arrayContaining(expected));
  });

  test.for([
    ["", "send()"],
    ["admin", "connectAdmin()"],
    ["bridge", "createJmsBridge()"],
  ])("starts the page of spanmq/%s with %s", ([entry, first]) => {
    expect(findAll(read(entry), /^## (.+)/gm).slice(0, 2)).toEqual(["Index", "Functions"]);
    expect(findAll(read(entry), /^### (.+)/gm)[0]).toBe(first);
  });

  test("lists every declaration in its page's index", () => {
    for (const page of pages.filter((page) => page !== "README.md")) {
      const text = readPage(page);
      const index = findAll(readSection(text, "## Index"), /\[`(\w+)`\]/g);
      expect(index, page).toEqual(findAll(text, /^### (?:`abstract` )?(\w+)/gm));
    }
  });

  test.for([
    ["Client", "createTemporaryQueue()"],
    ["MessageConsumer", "pause()"],
    ["Message", "`brokerPath`"],
    ["Message", "`signal`"],
    ["SpanMqMessage", "`brokerPath`"],
  ])("shows that %s has %s", ([type, member]) => {
    expect(readSection(read(), `### ${type}`)).toContain(member);
  });

  test("omits only the constructors of errors", () => {
    const classes = pages.flatMap((page) => findAll(readPage(page), /^new (\w+)/gm));
    expect(classes).toContain("JmsBridge");
    expect(classes.filter((name) => name.endsWith("Error"))).toEqual([]);
  });

  test("has no broken link", () => {
    const broken = pages.flatMap((page) =>
      findAll(readPage(page), /\]\((?!\w+:)([^)\s]+)\)/g)
        .filter((link) => !linkResolves(page, link))
        .map((link) => `${page}: ${link}`),
    );
    expect(broken).toEqual([]);
  });

  test("links to each page of the manual that it names", () => {
    expect(read()).toContain("[Error codes](../../../docs/reference/errors.md)");
    const plain = pages.flatMap((page) => findAll(readPage(page), /(?<!\.\.\/)\b(docs\/\S+)/g));
    expect(plain).toEqual([]);
  });

  test("names the configuration's type, and links to its keys", () => {
    expect(read("testing")).toMatch(/`configuration` .*`string`.*\[`NetworkInput`\]/);
    expect(read("cdk")).toContain("function defineNetwork(config): NetworkInput;");
    expect(read("cdk")).toMatch(/`input` .*\[`NetworkInput`\]/);
    expect(read("cdk")).toContain("](../../../../docs/reference/configuration.md)");
    expect(read("core")).toContain("function formatDestination(destination)");
  });

  test("describes every export, method and option", () => {
    expect(listUndocumented(reference)).toEqual([]);
  });

  test.for([
    "spanmq.memoryStore",
    "spanmq.SendOptions.timeToLive",
    "spanmq/admin.AdminClient.listLinks",
    "spanmq/admin.Depth.waiting",
    "spanmq/cdk.JmsBridge",
  ])("reports %s if it loses its description", (name, { onTestFinished }) => {
    for (const reflection of Object.values(reference.reflections)) {
      if (reflection.getFriendlyFullName() !== name) continue;
      const summary = reflection.comment?.summary ?? [];
      const removed = summary.splice(0);
      onTestFinished(() => void summary.push(...removed));
    }
    expect(listUndocumented(reference)).toContain(name);
  });

  test("has examples that compile", () => {
    const examples = listExamples(reference);
    expect(examples.map(({ owner }) => owner)).toContain("spanmq.Client.send");
    const files = {
      ...Object.fromEntries(examples.map(toSnippet)),
      "globals.ts": readFileSync("test/package/programs/example-globals.ts.txt", "utf8"),
    };
    expect(compileSnippets(files, { verbatimModuleSyntax: false })).toEqual([]);
  });
});

/** An example omits its imports. It can use the exports of its entry point. */
function toSnippet({ owner, code }: Example, index: number): [file: string, code: string] {
  const [module = ""] = owner.split(".");
  const names = (reference.children?.find(({ name }) => name === module)?.children ?? [])
    .map(({ name }) => name)
    .filter((name) => code.split(/\W+/).includes(name));
  const file = `${owner.replace(/\W/g, "-")}-${index}.ts`;
  return [file, `import { ${names.join(", ")} } from "${module}";\n${code}`];
}

/** Resolves a link as in the installed package. An anchor must occur exactly once. */
function linkResolves(page: string, link: string): boolean {
  const [path, anchor] = link.split("#");
  const file = join(referenceFolder, path ? join(dirname(page), path) : page);
  const target = relative(referenceFolder, file);
  if (!pages.includes(target)) return file.startsWith("docs") && existsSync(file);
  return anchor === undefined || readPage(target).split(`<a id="${anchor}">`).length === 2;
}

/** Returns the text under a heading, up to the next heading of the same or a higher level. */
function readSection(text: string, heading: string): string {
  const [, rest = ""] = text.split(`\n${heading}\n`);
  return rest.split(new RegExp(`^#{1,${heading.indexOf(" ")}} `, "m"))[0] ?? "";
}

/** Returns the first capture group of every match. */
function findAll(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, captured = ""]) => captured);
}
