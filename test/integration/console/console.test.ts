import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import type { NodeJson } from "../../../src/api/wire/node.ts";
import { must } from "../../../src/base/assert.ts";
import { readAssets } from "../../../src/console/server/assets.ts";
import { getJson, joinSwarm, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { ConsoleProcess } from "../../support/console/console-process.ts";
import {
  assertAccessible,
  desktop,
  phone,
  TestBrowser,
  visit,
} from "../../support/console/test-browser.ts";
import { until } from "../../support/until.ts";

// The tests form one visit, and each continues where the previous one has ended.
describe("the console", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  let browser: TestBrowser;
  let server: ConsoleProcess;
  let manager: TestDaemon;
  let page: Page;

  before(async () => {
    cluster = await TestCluster.create({ managers: 0, spares: 2, images: [{}] });
    manager = must(cluster.spares[0], "the first host");
    server = new ConsoleProcess(["-H", `unix://${manager.socket}`]);
    browser = await TestBrowser.launch();
    page = await browser.open(await server.newAddress());
  });

  afterEach(() => browser.assertClean());
  after(() => Promise.all([browser?.close(), server?.stop(), cluster?.destroy()]));

  it("has at most 300 KB when compressed", () => {
    const bytes = [...readAssets().values()].reduce((sum, { gzipped }) => sum + gzipped.length, 0);
    assert.ok(bytes <= 300_000, `${bytes} bytes`);
  });

  it("says that there is no swarm, and shows it as soon as there is one", async () => {
    await shows("h1 is not in a swarm");
    await skep(manager, "swarm", "init", "--advertise-addr", manager.host.ip);
    await joinSwarm(must(cluster.spares[1], "the second host"), "worker", manager);
    await shows("There are no services yet");
    await assertAccessible(page, "empty");
  });

  it("shows where tasks run, and why others do not", async () => {
    await page.getByRole("listitem").filter({ hasText: "h2" }).getByText("ready").waitFor();
    await createService("web", 2, "exec sleep 3600");
    await createService("crash", 1, "exit 3", ["node.hostname==h1"]);
    await createService("picky", 1, "exec sleep 3600", ["node.labels.zone==east"]);
    for (const node of ["h1", "h2"]) await cell(node, /web.\d: running/).waitFor();
    await cell("h1", /crash.1: restarting .*exit \(3\)/).waitFor();
    await cell("Without a node", /picky.1: pending \(no suitable node/).waitFor();
    await shows("service picky runs 0 of 1 tasks: no suitable node");
    await assertAccessible(page, "overview");
  });

  it("follows the system's dark theme and fits on a phone", async () => {
    await page.emulateMedia({ colorScheme: "dark" });
    await page.setViewportSize(phone);
    await shows("Light theme");
    await assertAccessible(page, "overview-phone");
    await page.setViewportSize(desktop);
  });

  it("can be used with the keyboard", async () => {
    await page.keyboard.type("/web");
    await cell("h1", /crash/).waitFor({ state: "detached" });
    for (const key of ["Tab", "Tab", "ArrowRight"]) await page.keyboard.press(key);
    await cell("h2", /web/).and(page.locator(":focus")).waitFor();
    await page.keyboard.type("gn");
    await page.getByRole("table", { name: "Nodes" }).waitFor();
    await page.getByRole("row", { name: /^h2 .*Load [\d.]+ Memory \d+% Disk \d+%/ }).waitFor();
    await assertAccessible(page, "nodes");
  });

  it("labels and drains a node", async () => {
    await page.getByRole("link", { name: "h2" }).click();
    await page.getByLabel("New label").fill("zone=east");
    await page.keyboard.press("Enter");
    await page.getByRole("row", { name: "picky.1 running" }).waitFor();
    await assertAccessible(page, "node");
    await confirm("Drain");
    await shows("No tasks run on this node");
    await confirm("Remove");
    await shows("The node has no labels");
    const { Spec } = await getJson<NodeJson>(manager, "/nodes/h2");
    assert.deepEqual(Spec, { Labels: {}, Role: "worker", Availability: "drain" });
  });

  it("creates and removes a secret without showing its value", async () => {
    await visit(page, "secrets");
    await shows("There are no secrets yet");
    await confirm("Create", { Name: "password", Value: "hunter2" });
    await page.getByRole("row", { name: "password" }).waitFor();
    await page.locator("dialog").waitFor({ state: "detached" });
    assert.doesNotMatch(await page.content(), /hunter2|aHVudGVyMg/);
    await confirm("Remove");
    await shows("There are no secrets yet");
  });

  it("creates a config and shows its content", async () => {
    await visit(page, "configs");
    await shows("There are no configs yet");
    await confirm("Create", { Name: "motd", Content: "grüße\n<b>" });
    await page.getByRole("button", { name: "View" }).click();
    assert.equal(await page.locator("[readonly]").inputValue(), "grüße\n<b>");
  });

  it("keeps a refused network in its dialog until it is corrected", async () => {
    await visit(page, "networks");
    await page.getByRole("row", { name: "ingress" }).waitFor();
    await confirm("Create", { Name: "shop", Subnet: "10.20.0.0/99" });
    await page.getByRole("alert").getByText("10.20.0.0/99").waitFor();
    await assertAccessible(page, "networks");
    await page.getByLabel("Subnet").fill("10.20.0.0/24");
    await page.keyboard.press("Enter");
    await page.getByRole("row", { name: "shop overlay 10.20.0.0/24" }).waitFor();
  });

  it("keeps the last state when the manager dies, and goes on when it is back", async () => {
    await visit(page, "services");
    await manager.stop("SIGKILL");
    await shows("The daemon cannot be reached");
    await shows("picky");
    await assertAccessible(page, "manager-dead");
    await manager.start();
    await shows("Live from h1");
    await skep(manager, "service", "rm", "picky");
    await page.getByText("picky").first().waitFor({ state: "detached" });
  });

  it("promotes a node, and names it when its own node has become a worker", async () => {
    await visit(page, "nodes/h2");
    await confirm("Promote");
    await until("the second manager", 60_000, async () => {
      const { ManagerStatus } = await getJson<NodeJson>(manager, "/nodes/h2");
      return ManagerStatus?.Reachability === "reachable";
    });
    await visit(page, "nodes/h1");
    await page.getByRole("heading", { name: "h1" }).waitFor();
    await confirm("Demote");
    await shows("h1 is a worker");
    await shows(`ssh://${cluster.spares[1]?.host.ip}`);
  });

  it("ends at Ctrl-C, and the page says so", async () => {
    assert.equal(await server.stop(), 130);
    await shows("The console has lost its connection");
  });

  function shows(text: string): Promise<void> {
    return page.getByText(text).first().waitFor();
  }

  function cell(node: string, name: RegExp) {
    return page.getByRole("listitem").filter({ hasText: node }).getByRole("link", { name });
  }

  async function confirm(name: string, fields: Record<string, string> = {}): Promise<void> {
    // The marks of curves are buttons too, whose labels may have any word.
    await page.getByRole("button", { name }).filter({ hasText: name }).click();
    const dialog = page.getByRole("dialog");
    for (const [label, text] of Object.entries(fields)) await dialog.getByLabel(label).fill(text);
    await dialog.getByRole("button", { name }).press("Enter");
  }

  async function createService(
    Name: string,
    Replicas: number,
    script: string,
    Constraints: string[] = [],
  ): Promise<void> {
    const { status } = await manager.api("POST", "/services/create", {
      Name,
      Mode: { Replicated: { Replicas } },
      TaskTemplate: {
        ContainerSpec: { Image: "skep-test", Command: ["sh", "-c", script], StopSignal: "SIGKILL" },
        RestartPolicy: { Delay: 3600e9 },
        Placement: { Constraints },
      },
    });
    assert.equal(status, 201);
  }
});
