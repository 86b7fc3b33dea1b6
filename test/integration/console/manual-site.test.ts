import assert from "node:assert/strict";
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { phone, TestBrowser } from "../../support/console/test-browser.ts";
import { tempFolder, writeFiles } from "../../support/folders.ts";

const site = join(projectRoot, "docs/site");

describe("the manual's site", function () {
  this.timeout(600_000);
  const servers: ChildProcess[] = [];
  let browser: TestBrowser;
  let address: string;

  before(async () => {
    address = await buildAndServe(projectRoot);
    browser = await TestBrowser.launch();
  });

  afterEach(() => browser.assertClean());
  after(async () => {
    for (const server of servers) server.kill();
    await browser?.close();
  });

  it("has each page of the manual in its navigation", async () => {
    const page = await browser.open(address);
    const listed = await linksOf(page, ".VPSidebarItem a");
    assert.deepEqual(
      manualPages().filter((path) => !listed.includes(path)),
      [],
    );
  });

  const searches = [
    { query: "how do I restore a backup", want: "/reference/restores.html#restore-a-volume" },
    { query: "cron", want: "/reference/jobs.html#scheduled-jobs" },
    { query: "--update-order", want: "/guides/services.html#rolling-updates" },
    { query: "certifcate", want: "/reference/certificates.html#certificates" },
    { query: "my site is down", want: "/guides/troubleshooting.html#the-site-is-down" },
  ];
  for (const { query, want } of searches) {
    it(`finds ${want} for "${query}" on a phone`, async () => {
      const page = await browser.open(address, { viewport: phone });
      // The button does nothing until the page's script has run.
      await page.waitForFunction("document.querySelector('#app').__vue_app__ !== undefined");
      await page.getByRole("button", { name: "Search" }).click();
      await page.getByRole("searchbox").fill(query);
      await page.locator("a.result").first().waitFor();
      const best = (await linksOf(page, "a.result")).slice(0, 5);
      assert.ok(best.includes(want), best.join(" "));
      await page.locator(`a.result[href="${want}"]`).click();
      await page.locator(`.VPDoc [id="${want.split("#")[1]}"]`).waitFor();
      await page.context().close();
    });
  }

  it("has no page that is wider than a phone", async () => {
    const page = await browser.open(address, { viewport: phone, javaScriptEnabled: false });
    const tooWide: string[] = [];
    for (const path of manualPages()) {
      await page.goto(new URL(path, address).href);
      if (await page.evaluate(`document.documentElement.scrollWidth > ${phone.width}`))
        tooWide.push(path);
    }
    assert.deepEqual(tooWide, []);
  });

  it("shows templates and placeholders as text, and links to source files as paths", async () => {
    const literal = "Use <NAME>, {{.ID}}, :100: and {.x}";
    const repository = writeFiles(tempFolder("manual"), {
      "docs/README.md": `<!-- A comment. -->\n\n# A\n\n${literal}\n\n\`{{.ID}} [a](b)\`\n\n[Code](../src/a.ts)\n`,
      "src/a.ts": "",
    });
    const page = await browser.open(await buildAndServe(repository));
    assert.deepEqual(await page.locator(".vp-doc p").allTextContents(), [
      literal,
      "{{.ID}} [a](b)",
      "Code (src/a.ts)",
    ]);
  });

  const deadLinks = [
    { link: "b.md", want: "docs/README.md: dead link to b.md" },
    { link: "../src/b.ts", want: "docs/README.md: dead link to ../src/b.ts" },
    { link: "a.md#none", want: "/index.html: dead link to /a.html#none" },
  ];
  for (const { link, want } of deadLinks) {
    it(`is not built with the dead link ${link}`, () => {
      const repository = writeFiles(tempFolder("manual"), {
        "docs/README.md": `# Index\n\n[good](a.md#whats-in-skepdjson) [dead](${link})\n`,
        "docs/a.md": "# A\n\n## What's in `skepd.json`?\n",
      });
      const { status, stderr, output } = build(repository);
      assert.deepEqual([status, stderr.match(/.*dead link.*/g)], [1, [want]], stderr);
      assert.ok(!existsSync(join(output, "html")));
    });
  }

  async function buildAndServe(repository: string): Promise<string> {
    const { status, stderr, output } = build(repository);
    assert.equal(status, 0, stderr);
    const server = spawn(process.execPath, [join(site, "serve.mjs"), output, "0"], {
      stdio: ["ignore", "pipe", "inherit"],
    });
    servers.push(server);
    for await (const line of server.stdout) {
      const url = /http:\S+/.exec(String(line));
      if (url !== null) return url[0];
    }
    throw new Error("the server has exited");
  }
});

function build(repository: string): { status: number | null; stderr: string; output: string } {
  assert.ok(existsSync(join(site, "node_modules")), 'run "make docs" to install the generator');
  const output = tempFolder("site");
  const args = [join(site, "build.mjs"), repository, output];
  const { status, stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
  return { status, stderr, output };
}

function manualPages(): string[] {
  return ["guides", "reference", "internals"].flatMap((folder) =>
    readdirSync(join(projectRoot, "docs", folder)).map(
      (name) => `/${folder}/${name.replace(/\.md$/, ".html")}`,
    ),
  );
}

function linksOf(page: Page, selector: string): Promise<string[]> {
  const links = `[...document.querySelectorAll(${JSON.stringify(selector)})]`;
  return page.evaluate(`${links}.map((link) => link.getAttribute("href"))`);
}
