import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { type DefaultTheme, defineConfig } from "vitepress";
import { outputFolder, pagesFolder, readBase, toAnchor } from "../../scripts/site/paths.ts";
import { isSearchable, processTerm, searchOptions } from "../../scripts/site/search.ts";
import { listItems, listManuals, type Manual, mapSidebars } from "../../scripts/site/sidebar.ts";

const base = readBase();
const { version }: { version: string } = JSON.parse(readFileSync("package.json", "utf8"));
const manuals = listManuals(readIndex("docs"));

export default defineConfig({
  title: "SpanMQ",
  description: "Cross-region messaging for AWS, without servers",
  lang: "en-GB",
  base,
  srcDir: resolve(pagesFolder),
  outDir: resolve(outputFolder),
  cacheDir: ".cache/vite",
  head: [["link", { rel: "icon", href: `${base}icon.svg` }]],
  metaChunk: true,
  // scripts/site/links.ts checks the built pages instead, with their anchors and navigation.
  ignoreDeadLinks: true,
  markdown: {
    theme: { light: "github-light-default", dark: "github-dark-default" },
    anchor: { slugify: toAnchor },
    // On GitHub, braces are only text. Here they would become attributes or Vue expressions.
    attrs: { disable: true },
    config(markdown) {
      markdown.renderer.rules.code_inline = (tokens, index) =>
        `<code v-pre>${markdown.utils.escapeHtml(tokens[index]?.content ?? "")}</code>`;
    },
  },
  // The search index is one large chunk, which loads when a reader opens the search.
  vite: { build: { chunkSizeWarningLimit: 3000 } },
  themeConfig: {
    logo: "/icon.svg",
    nav: [
      // The index's third part, about the project, is in the version's menu.
      ...manuals.slice(0, 2).map(toNavItem),
      { text: "API", link: "/api/", activeMatch: "^/api/" },
      { text: "Examples", link: "/examples/", activeMatch: "^/examples/" },
      {
        text: version,
        items: [
          { text: "Overview", link: "/overview" },
          { text: "Changelog", link: "/CHANGELOG" },
          { text: "Upgrading", link: "/docs/operations/upgrading" },
          { text: "Earlier upgrade steps", link: "/docs/earlier-releases" },
          { text: "All pages", link: "/docs/" },
        ],
      },
    ],
    sidebar: {
      ...mapSidebars(manuals),
      "/api/": [{ text: "API reference", link: "/api/", items: listItems(readIndex("api")) }],
      "/examples/": [
        { text: "Examples", link: "/examples/", items: listItems(readIndex("examples")) },
      ],
    },
    outline: [2, 3],
    footer: { message: `Released under the <a href="${base}licence.html">Apache-2.0 licence</a>.` },
    search: {
      provider: "local",
      options: {
        detailedView: true,
        _render: (text, page, markdown) =>
          isSearchable(page.relativePath) ? markdown.render(text, page) : "",
        miniSearch: { options: { processTerm }, searchOptions },
      },
    },
  },
});

function toNavItem({ title, pages }: Manual): DefaultTheme.NavItem {
  const paths = pages.map((page) => page.replace(/\.md$/, ""));
  return { text: title, link: pages[0] ?? "/docs/", activeMatch: `^(${paths.join("|")})$` };
}

function readIndex(folder: string): string {
  return readFileSync(resolve(pagesFolder, folder, "index.md"), "utf8");
}
