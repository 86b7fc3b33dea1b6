import { setTimeout as pause } from "node:timers/promises";
import { must } from "../src/base/assert.ts";
import { skep, type TestCluster } from "../test/support/cluster/test-cluster.ts";
import { ConsoleProcess } from "../test/support/console/console-process.ts";
import { TestBrowser } from "../test/support/console/test-browser.ts";
import { startRequestLoad } from "../test/support/routes/request-load.ts";

const replicas = 18;
/** Time for the agents to measure a whole interval of the load, and for the page to ask for it. */
const measuringMs = 16_000;

/** Saves a picture of the console's overview, with more tasks than the tour needs and with requests to `port`. */
export async function takePicture(cluster: TestCluster, port: number, path: string): Promise<void> {
  const manager = must(cluster.daemons[0], "a manager");
  const global = "--name monitor --mode global --no-healthcheck skep-web:2 sleep 3600";
  await skep(manager, "service", "create", "-d", ...global.split(" "));
  await skep(manager, "service", "scale", "-d", `web=${replicas}`);
  await cluster.converged("web", replicas, { by: manager, timeoutMs: 120_000 });
  const browser = await TestBrowser.launch();
  const server = new ConsoleProcess(["-H", `unix://${manager.socket}`]);
  const { name, ip } = manager.host;
  const load = startRequestLoad(`/run/netns/${name}`, `http://${ip}:${port}/`, 200);
  try {
    const viewport = { width: 1280, height: 600 };
    const page = await browser.open(await server.newAddress(), {
      viewport,
      deviceScaleFactor: 1.25,
    });
    await pause(measuringMs);
    await page.getByRole("row", { name: /^web running .*%/ }).waitFor();
    await page.screenshot({ path, fullPage: true });
  } finally {
    await Promise.all([load.stop(), browser.close(), server.stop()]);
  }
}
