import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path/posix";
import { describe, expect, test } from "vitest";
import manifest from "../../package.json" with { type: "json" };
import { toAnchor } from "../../scripts/site/paths.ts";
import { listFiles } from "../support/list-files.ts";
import { listPasteHazards } from "../support/paste-hazards.ts";

const folders =
  "admin aws bench bridge cli client core docs examples functions gateway infra local scripts sidecar test".split(
    " ",
  );
/** An example can have its own installation. */
const exclude = ["**/node_modules"];
const pages = listFiles(["*.md", "site/*.md", `{${folders.join(",")}}/**/*.md`], { exclude });
const sourcePath = new RegExp(`\`((?:${folders.join("|")})/[\\w./-]+)\``, "g");
const exampleBlock = /^<!-- (examples\/\S+) -->\n```\w+\n(.*?)^```/gms;

describe.for(pages)("%s", (page) => {
  const text = readFileSync(page, "utf8");

  test("refers only to files, headings and npm scripts that exist", () => {
    expect({
      links: listLinks(page).filter((link) => !linkResolves(link)),
      // A file that the reader saves is not in this repository.
      paths: findAll(text.replaceAll(/Save this as `.*?`/g, ""), sourcePath).filter(
        (path) => !existsSync(path),
      ),
      scripts: findAll(text, /npm run (\w[\w:-]*)/g).filter((name) => !(name in manifest.scripts)),
    }).toEqual({ links: [], paths: [], scripts: [] });
  });

  test("has only commands that paste into bash and an interactive zsh", () => {
    const commands = [
      ...findAll(text, /```(?:sh|bash|zsh|shell)\n(.*?)```/gs),
      ...findAll(text, /`((?:aws|cdk|curl|docker|git|node|npm|npx|spanmq) [^`\n]+)`/g),
    ];
    expect(commands.flatMap(listPasteHazards)).toEqual([]);
  });

  for (const [, file = "", code] of text.matchAll(exampleBlock)) {
    test(`shows the current ${file}`, () => {
      expect(code).toBe(readFileSync(file, "utf8"));
    });
  }
});

test("an index links to every page in docs", () => {
  const links = listFiles(["README.md", "docs/**/README.md"]).flatMap(listLinks);
  const linked = new Set(links.map(({ file }) => file));
  const unlisted = listFiles("docs/**/*.md").filter((page) => !linked.has(page));
  expect(unlisted).toEqual([]);
});

test("the index of the examples links to every folder", () => {
  const linked = listLinks("examples/README.md").map(({ file }) => file);
  const examples = new Set(listFiles("examples/*/*").map((file) => dirname(file)));
  expect(examples).toContain("examples/service");
  expect([...examples].filter((folder) => !linked.includes(folder))).toEqual([]);
});

test("no page imports a file by its .ts extension, which a stock CDK project rejects", () => {
  const imports = pages.flatMap((page) =>
    findAll(readFileSync(page, "utf8"), /(?:from |import[ (])["'](\.[^"']+\.ts)["']/g).map(
      (path) => `${page}: ${path}`,
    ),
  );
  expect(imports).toEqual([]);
});

test("links work in the installed package", () => {
  const published = [...manifest.files, "README.md", "LICENSE", "package.json"];
  const isPublished = (file: string) => published.some((path) => `${file}/`.startsWith(`${path}/`));
  const broken = pages.filter(isPublished).flatMap((page) =>
    listLinks(page)
      .filter(({ file }) => !isPublished(file))
      .map(({ file }) => `${page}: ${file}`),
  );
  expect(broken).toEqual([]);
});

test("source files name only pages and headings that exist", () => {
  const files = listFiles(`{${folders.join(",")}}/**/*.{ts,tsx,mjs,jsonc}`, {
    // The site's tests make up their own pages.
    exclude: [...exclude, "**/cdk.out", "test/site"],
  });
  const missing = files.flatMap((source) =>
    listCitations(readFileSync(source, "utf8"))
      .filter((link) => !linkResolves(link))
      .map((link) => ({ source, ...link })),
  );
  expect(missing).toEqual([]);
});

test.for([
  ["See docs/README.md.", undefined],
  ["See node_modules/spanmq/docs/README.md#main-path.", "main-path"],
  ['See "Main path" in docs/README.md.', "main-path"],
] as const)("finds the page and heading in: %s", ([text, anchor]) => {
  expect(listCitations(text)).toEqual([{ file: "docs/README.md", anchor }]);
});

interface Link {
  readonly file: string;
  readonly anchor: string | undefined;
}

/** Returns a page's relative links, resolved from the repository root. */
function listLinks(page: string): Link[] {
  return findAll(readProse(page), /\]\((?!\w+:)([^)\s]+)\)/g).map((target) => {
    const [path, anchor] = target.split("#");
    return { file: path ? join(dirname(page), path) : page, anchor };
  });
}

/** Returns the pages that source code names, as `PAGE`, `PAGE#anchor` or `"Heading" in PAGE`. */
function listCitations(source: string): Link[] {
  const citations = source.matchAll(/(?:"([^"\n]+)" in )?\b(docs\/[\w/-]+\.md)(?:#([\w-]+))?/g);
  return [...citations].map(([, heading, file = "", anchor]) => ({
    file,
    anchor: heading === undefined ? anchor : toAnchor(heading),
  }));
}

function linkResolves({ file, anchor }: Link): boolean {
  return existsSync(file) && (anchor === undefined || listAnchors(file).includes(anchor));
}

/** Returns the anchors that GitHub derives from a page's headings. */
function listAnchors(page: string): string[] {
  return findAll(readProse(page), /^#+ (.+)$/gm).map(toAnchor);
}

function readProse(page: string): string {
  return readFileSync(page, "utf8").replace(/^```.*?^```/gms, "");
}

/** Returns the first capture group of every match. */
function findAll(text: string, pattern: RegExp): string[] {
  return [...text.matchAll(pattern)].map(([, captured = ""]) => captured);
}
