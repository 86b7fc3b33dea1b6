import { must } from "../src/base/assert.ts";
import type { TestDaemon } from "../test/support/cluster/test-daemon.ts";
import { ConsoleProcess } from "../test/support/console/console-process.ts";
import { TestBrowser, visit } from "../test/support/console/test-browser.ts";
import { runShop } from "./picture-stack.ts";

const viewport = { width: 1360, height: 800 };

/** Saves a picture of a stack's page, down to its timeline. The hosts must have the demo's images. */
export async function takePicture(manager: TestDaemon, path: string): Promise<void> {
  const browser = await TestBrowser.launch();
  const server = new ConsoleProcess(["-H", `unix://${manager.socket}`]);
  try {
    const page = await browser.open(await server.newAddress(), {
      viewport,
      deviceScaleFactor: 1.25,
    });
    await page.getByText("Live from").waitFor();
    await visit(page, "stacks");
    await runShop(manager);
    await visit(page, "stacks/shop?last=5m");
    for (const part of ["canvas", ".marks button", ".timeline", "[data-heading=CPU]"]) {
      await page.locator(part).first().waitFor();
    }
    const last = must(await page.getByRole("region", { name: "Timeline" }).boundingBox(), "a card");
    const clip = { x: 0, y: 0, width: viewport.width, height: last.y + last.height + 16 };
    await page.screenshot({ path, fullPage: true, clip });
  } finally {
    await Promise.all([browser.close(), server.stop()]);
  }
}
