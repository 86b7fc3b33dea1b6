import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { type Browser, type BrowserContextOptions, chromium, type Page } from "playwright-core";

export const phone = { width: 375, height: 740 };
export const desktop = { width: 1280, height: 800 };

/** Headless Chromium. It records errors of its pages, and their requests to other hosts. */
export class TestBrowser {
  readonly #browser: Browser;
  readonly #problems: string[] = [];

  private constructor(browser: Browser) {
    this.#browser = browser;
  }

  static async launch(): Promise<TestBrowser> {
    const executablePath = execFileSync("which", ["chromium"], { encoding: "utf8" }).trim();
    // Chromium must not look up the hosts of its own services.
    const noLookups = "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost";
    const args = ["--disable-gpu", "--disable-quic", "--no-proxy-server", noLookups];
    return new TestBrowser(await chromium.launch({ executablePath, args }));
  }

  /** Opens the address in a new profile. */
  async open(address: string, options: BrowserContextOptions = {}): Promise<Page> {
    const context = await this.#browser.newContext({ viewport: desktop, ...options });
    context.setDefaultTimeout(60_000);
    const checkHost = (request: { url(): string }): void => {
      if (new URL(request.url()).host === new URL(address).host) return;
      this.#problems.push(`request to ${request.url()}`);
    };
    context.on("request", checkHost).on("page", (page) => page.on("websocket", checkHost));
    context.on("weberror", (event) => this.#problems.push(String(event.error().stack)));
    context.on("console", (message) => {
      if (message.text().includes("Content Security Policy")) this.#problems.push(message.text());
    });
    const page = await context.newPage();
    await page.goto(address);
    return page;
  }

  /** Fails if anything was recorded since the last call. */
  assertClean(): void {
    assert.deepEqual(this.#problems.splice(0), []);
  }

  async close(): Promise<void> {
    await this.#browser.close();
  }
}

/** Goes to a page of the console, such as "services/web", without loading the console again. */
export async function visit(page: Page, path: string): Promise<void> {
  await page.evaluate(`location.hash = ${JSON.stringify(`#/${path}`)}`);
}

/**
 * Fails if axe finds a violation, or if the page is wider than the window. Saves a picture as `name` in
 * $SKEP_TEST_SCREENSHOTS if that is set.
 */
export async function assertAccessible(page: Page, name: string): Promise<void> {
  const folder = process.env["SKEP_TEST_SCREENSHOTS"];
  if (folder !== undefined) {
    await page.screenshot({ path: join(folder, `${name}.png`), fullPage: true });
  }
  if (await page.evaluate("window.axe === undefined")) {
    const axe = createRequire(import.meta.url).resolve("axe-core/axe.min.js");
    await page.evaluate(readFileSync(axe, "utf8"));
  }
  const violations = await page.evaluate(`
    axe.run({ resultTypes: ["violations"], preload: false }).then(({ violations }) =>
      violations.map(({ id, nodes: [first] }) => [id, first.html, first.failureSummary].join(": ")))`);
  assert.deepEqual(violations, []);
  const fits = await page.evaluate("document.documentElement.scrollWidth <= innerWidth");
  assert.ok(fits, `${name} is wider than the window`);
}
