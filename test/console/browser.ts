import { existsSync } from "node:fs";
import { delimiter, join } from "node:path";
import { type Browser, chromium, type Locator, type Page } from "playwright-core";
import { expect, onTestFinished } from "vitest";
import { afterEachFile } from "../support/after-each-file.ts";

let browser: Browser | undefined;

afterEachFile(async () => {
  await browser?.close();
  browser = undefined;
});

/** Opens a page. The test fails if the page throws, or asks another server for anything. */
export async function openPage(url: string): Promise<Page> {
  browser ??= await chromium.launch({
    executablePath: findChromium(),
    args: [
      "--disable-gpu",
      "--disable-quic",
      "--no-first-run",
      "--disable-background-networking",
      "--disable-component-update",
      "--disable-sync",
      "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1",
    ],
  });
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, locale: "en-US" });
  const faults: string[] = [];
  page.setDefaultTimeout(90_000);
  page.on("pageerror", ({ message }) => faults.push(message));
  page.on("console", (message) => {
    if (message.text().includes("Content Security Policy")) faults.push(message.text());
  });
  page.on("request", (request) => {
    if (new URL(request.url()).origin !== new URL(url).origin) faults.push(request.url());
  });
  onTestFinished(async () => {
    await page.close();
    expect(faults).toEqual([]);
  });
  await page.goto(url);
  return page;
}

export function getCard(page: Page, name: string): Locator {
  return page.getByRole("region", { name });
}

/** Presses a button, confirms, and returns the outcome that the dialog reports. */
export async function confirmAction(page: Page, name: string): Promise<string | null> {
  await page.getByRole("button", { name }).first().click();
  await page.locator("dialog [type=submit]").click();
  const outcome = await page.locator("dialog .notice").textContent();
  await page.getByRole("button", { name: "Close" }).click();
  return outcome;
}

/** Saves a screenshot if `SCREENSHOTS` names a folder. */
export async function saveScreenshot(page: Page, name: string): Promise<void> {
  const folder = process.env.SCREENSHOTS;
  if (folder) await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });
}

function findChromium(): string {
  // The headless shell has no window to draw, so it needs less than half the CPU time.
  const names = ["chromium-headless-shell", "chromium", "chromium-browser", "google-chrome"];
  const folders = (process.env.PATH ?? "").split(delimiter);
  const candidates = names.flatMap((name) => folders.map((folder) => join(folder, name)));
  const found = process.env.CHROMIUM ?? candidates.find(existsSync);
  if (found) return found;
  throw new Error("Install Chromium, or set CHROMIUM to the path of its executable.");
}
