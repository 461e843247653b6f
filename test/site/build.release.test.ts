// Runs the real build, with the site's own settings, on a manual of a few lines.
import { once } from "node:events";
import { cpSync, globSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { expect, onTestFinished, test } from "vitest";
import { openPage } from "../console/browser.ts";
import { createProject } from "../package/support/temporary-project.ts";

const guide = "docs/operations/upgrading.md";
const manual = {
  "package.json": { version: "1.0.0", type: "module" },
  "site/index.md": "# Front",
  "CHANGELOG.md": `# Changelog\n\n[Steps](${guide}#from-07), [code](examples/a/app.ts)`,
  "README.md": "# Overview",
  "docs/README.md": [
    "# Manuals",
    "## AWS\n### Main path\n1. [Retries](guides/retries.md)",
    "### Operate\n- [Upgrading](operations/upgrading.md)",
    "## ActiveMQ\n### Start\n- [Gateway](guides/gateway.md)\n- [STOMP](guides/stomp.md)",
  ].join("\n"),
  "docs/guides/retries.md": "# Retries\n\nA handler throws.",
  "docs/guides/gateway.md": "# Gateway\n\nHow do I run it?",
  "docs/guides/stomp.md": "# STOMP\n\nA protocol.",
  [guide]: "# Upgrading\n\n## From 0.7\n\n> [!TIP]\n> `{{resolve:a}}`\n\n![A](../a.svg)",
  "docs/earlier-releases.md": "# Earlier steps",
  "docs/a.svg": "<svg/>",
  "dist/reference/README.md": "# API",
  "examples/a/app.ts": "// The example's code",
  "examples/a/.env": "not for the site",
};
const tools = [
  "{.gitignore,LICENSE,tsconfig.json,cli/console/ui/icon.svg}",
  "scripts/site",
  "site/{.npmrc,.vitepress,*.json}",
];

const options = { timeout: 900_000 };

/** Installs the site's tools beside the manual and one more page. */
async function prepareSite(brokenPage: string) {
  const project = createProject({ ...manual, "docs/broken.md": brokenPage });
  for (const path of globSync(tools)) cpSync(path, project.path(path), { recursive: true });
  await project.run(["git", "init", "--quiet"]);
  await project.run(["npm", "ci", "--prefix", "site", "--prefer-offline", "--no-audit"]);
  const build = () => project.run(["node", "scripts/site/build.ts"], { SPANMQ_SITE_BASE: "/base" });
  return { project, build };
}

test("the site has two manuals and a search, and reports broken links", options, async () => {
  const { project, build } = await prepareSite("[Page](gone.md), [anchor](README.md#gone)");
  // The links are checked once the site is complete.
  const report = await build().catch(String);
  expect(report.match(/(?<=^Broken link in ).*/gm), report).toEqual([
    "docs/broken.html: /base/docs/gone.html",
    "docs/broken.html: /base/docs/#gone",
  ]);
  expect(report).toContain("exited with 1");

  const html = project.read("site/dist/docs/operations/upgrading.html");
  expect(html).toContain("github-alert");
  expect(html).toContain("{{resolve:a}}");
  expect(html).toContain('src="/base/docs/a.svg"');
  expect(project.read("site/dist/examples/a.html")).not.toContain("not for the site");

  const page = await openPage(
    `${await serve(project.path("site/dist"))}/base/${guide.replace(".md", ".html")}`,
  );
  const read = (selector: string) => page.locator(selector).allTextContents();
  expect(await read(".VPSidebar a")).toEqual(["1. Retries", "Upgrading"]);
  expect(await read(".pager .title")).toEqual(["1. Retries"]);
  expect(await read(".VPNavBarMenuLink.active")).toEqual(["AWS"]);

  await page.getByRole("link", { name: "ActiveMQ" }).click();
  await page.getByRole("heading", { name: "Gateway" }).waitFor();
  expect(await read(".VPSidebar a")).toEqual(["Gateway", "STOMP"]);
  expect(await read(".pager .title")).toEqual(["STOMP"]);
  expect(await read(".VPNavBarMenuLink.active")).toEqual(["ActiveMQ"]);

  // Only the stem matches. The gateway's page has the stop words.
  await page.getByRole("button", { name: "Search" }).click();
  await page.locator("#localsearch-input").fill("How do I keep retrying?");
  await page.locator("a.result").first().waitFor();
  expect(await read("a.result .title.main")).toEqual(["Retries"]);
});

test("a missing image fails the build", options, async () => {
  const { build } = await prepareSite("![Image](gone.svg)");
  await expect(build()).rejects.toThrow("gone.svg");
});

/** Serves a built site under /base, and returns the server's origin. */
async function serve(folder: string): Promise<string> {
  const server = createServer(async ({ url = "" }, response) => {
    const content = await readFile(url.replace("/base", folder)).catch(() => undefined);
    if (url.endsWith(".js")) response.setHeader("content-type", "text/javascript");
    response.writeHead(content ? 200 : 404).end(content);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  onTestFinished(() => void server.close());
  return `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
}
