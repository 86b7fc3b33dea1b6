import assert from "node:assert/strict";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page, Route } from "playwright-core";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { skep, TestCluster, tasksOf } from "../../support/cluster/test-cluster.ts";
import { ConsoleProcess } from "../../support/console/console-process.ts";
import {
  assertAccessible,
  desktop,
  phone,
  TestBrowser,
  visit,
} from "../../support/console/test-browser.ts";
import { setQuickRepository } from "../../support/volumes/quick-repository.ts";

describe("the console shows the truth, or says that it cannot", function () {
  this.timeout(180_000);
  const servers: ConsoleProcess[] = [];
  let cluster: TestCluster;
  let browser: TestBrowser;
  let server: ConsoleProcess;
  let page: Page;
  let repository: string;

  before(async () => {
    const access = join(import.meta.dirname, "../../../../test/testdata/console-access.txt");
    cluster = await TestCluster.create({
      managers: 1,
      workers: 1,
      images: [scriptImage],
      daemonArgs: ["--access-file", access],
    });
    ({ folder: repository } = await setQuickRepository(cluster.first));
    const users = join(cluster.first.host.stateDir, "users");
    writeFileSync(users, "staff:a-long-password\n");
    await skep(cluster.first, "secret", "create", "staff", users);
    await createService(
      "site",
      "--constraint=node.hostname==h2",
      "--mount=type=volume,source=data,target=/data",
      "--route=site.example.com:80,login=staff",
    );
    await createService("picky", "--detach", "--constraint=node.labels.zone==none");
    server = new ConsoleProcess(["-H", `unix://${cluster.first.socket}`]);
    servers.push(server);
    browser = await TestBrowser.launch();
    page = await browser.open(await server.newAddress());
    await see("Live from");
  });

  afterEach(() => browser.assertClean());

  after(async () => {
    await Promise.all([browser?.close(), ...servers.map((each) => each.stop())]);
    await cluster?.destroy();
  });

  it("keeps the last known problems when their poll fails", async () => {
    const problem = page.getByText("service picky runs 0 of 1 tasks");
    await problem.waitFor();
    await page.route("**/api/swarm/problems", fail);
    await see("The problems cannot be read, so the last known ones are shown: no answer");
    assert.ok(await problem.isVisible());
    await page.unroute("**/api/swarm/problems");
    await page.getByText("The problems cannot be read").waitFor({ state: "detached" });
  });

  it("shows a problem that holds the swarm on a page about something else", async () => {
    const Text = 'this swarm holds its jobs; if the original is gone, run "skep swarm resume"';
    const subject = { Object: "swarm", ObjectID: "", Name: "swarm", Stack: "" };
    const held = { ...subject, ID: "held", Kind: "held", Severity: "warning", Text };
    await page.route("**/api/swarm/problems", (route) =>
      route.fulfill({ json: { Problems: [held] } }),
    );
    await visit(page, "configs");
    await page.getByRole("heading", { name: "Configs" }).waitFor();
    await see('run "skep swarm resume"');
    await page.unroute("**/api/swarm/problems");
  });

  it("offers a reader nothing when the polls of their rights fail", async () => {
    const reader = await openAs("bob");
    await reader.route("**/api/access/**", fail);
    for (const note of ["only the actions that they last allowed", "no actions are offered"]) {
      await see(`Your rights cannot be read, so ${note}`, reader);
      await visit(reader, "nodes/h2");
      await reader.getByRole("region", { name: "Labels" }).waitFor();
      assert.equal(await button("Drain", reader).count(), 0);
      await visit(reader, "services/site");
      await reader.getByRole("link", { name: "site.1", exact: true }).waitFor();
      assert.equal(await reader.getByLabel("Terminal in").count(), 0);
      await reader.reload();
    }
    await reader.close();
  });

  it("keeps an administrator's actions when that poll fails", async () => {
    await visit(page, "nodes/h2");
    await page.route("**/api/access/**", fail);
    await see("Your rights cannot be read");
    assert.ok(await button("Drain").isVisible());
    await page.unroute("**/api/access/**");
  });

  it("opens a terminal for a deployer in a task of the own stack", async () => {
    await createService("blog_app", "--label=com.docker.stack.namespace=blog");
    const deployer = await openAs("ci");
    await visit(deployer, "services/blog_app");
    await deployer.getByLabel("Terminal in").click();
    await deployer.getByLabel("Command", { exact: true }).fill(`sh -c 'echo "sum $((40 + 2))"'`);
    await button("New session", deployer).click();
    await see("sum 42", deployer);
    await deployer.close();
    await skep(cluster.first, "service", "rm", "blog_app");
  });

  it("tells a deployer which right the metrics of a host need", async () => {
    const deployer = await openAs("ci");
    await visit(deployer, "nodes/h2");
    await see('The metrics of a host need the right "read"', deployer);
    await deployer.close();
  });

  it("warns that a new network overlaps the hosts', until that is dismissed", async () => {
    await visit(page, "networks");
    await button("Create").click();
    await page.locator("dialog").getByLabel("Name").fill("clash");
    await page.getByLabel("Subnet").fill(cluster.first.host.ip.replace(/\d+$/, "192/26"));
    await submit();
    await messages()
      .getByText(/network clash .* overlaps with the route of node/)
      .waitFor();
    await assertAccessible(page, "action-warning");
    await button("Dismiss").click();
    await messages().waitFor({ state: "detached" });
  });

  it("shows a failure that arrives after its dialog was closed", async () => {
    const held = Promise.withResolvers<Route>();
    await page.route("**/api/networks/create", held.resolve, { times: 1 });
    await button("Create").click();
    await page.locator("dialog").getByLabel("Name").fill("clash");
    await submit();
    const request = await held.promise;
    await button("Cancel").click();
    await page.locator("dialog").waitFor({ state: "detached" });
    await request.continue();
    await messages()
      .getByText(/Create a network failed: .*already exists/)
      .waitFor();
    await button("Dismiss").click();
  });

  it("keeps the focus nearby when an action removes its button", async () => {
    const row = page.getByRole("row", { name: /^clash/ });
    await row.getByRole("button", { name: "Remove" }).click();
    await submit();
    await row.waitFor({ state: "detached" });
    await page.getByRole("table", { name: "Networks" }).locator(":focus").waitFor();
  });

  it("lists routes and the repository as users of secrets", async () => {
    await visit(page, "secrets");
    await page.getByRole("row", { name: /^staff .*route site.example.com/ }).waitFor();
    await page.getByRole("row", { name: /^restic .*the backup repository/ }).waitFor();
  });

  it("shows 2,000 lines of one task", async () => {
    await visit(page, "services/site");
    await see("site.1 2500");
    await page.getByLabel("Follow").uncheck();
    await see("site.1 501");
    assert.equal(await page.locator(".log > div").count(), 2000);
  });

  it("reads quotes in the terminal's command", async () => {
    const [task] = await tasksOf(cluster.first, "site");
    await visit(page, `services/site/terminal/${must(task, "the task").ID}`);
    for (const [command, want] of [
      [`sh -c 'echo "sum $((40 + 2))"'`, "sum 42"],
      ["echo 'open", "without unclosed quotes"],
    ] as const) {
      await page.getByLabel("Command", { exact: true }).fill(command);
      await button("New session").click();
      await see(want);
    }
  });

  it("keeps the range of a shared link through the login", async () => {
    const address = await server.newAddress();
    const shared = await browser.open(address.replace(/#.*/, "#/nodes/h1?last=10m"));
    await see("This browser needs a key", shared);
    await shared.goto(address);
    await see("The last 10m", shared);
    await visit(shared, "nodes/h1?last=soon");
    await see("The range in the address is not valid", shared);
    await shared.close();
  });

  it("has links for a finger on a phone", async () => {
    await visit(page, "stacks");
    await page.setViewportSize(phone);
    for (const link of await page.getByRole("navigation").getByRole("link").all()) {
      const { width, height } = must(await link.boundingBox(), "the link's box");
      assert.ok(width >= 44 && height >= 44, `${await link.textContent()}: ${width}x${height}`);
    }
    await assertAccessible(page, "navigation-phone");
    await page.setViewportSize(desktop);
  });

  it("shows that a backup has failed, beside its button", async () => {
    await visit(page, "volumes/data");
    await button("Back up now").click();
    rmSync(join(repository, "keys"), { recursive: true });
    await submit();
    await page
      .getByRole("region", { name: "Backups" })
      .getByText("The last backup failed: ")
      .waitFor();
  });

  it("counts the task that serves a route while its daemon is stopped", async () => {
    await must(cluster.workers[0], "the worker").stop();
    await visit(page, "routes");
    await page.getByRole("row", { name: /serving from a down node site:80 1/ }).waitFor();
    const { stdout, stderr } = await cluster.first.skep("route", "ls");
    assert.match(stdout, /site.example.com +site +80 +1 /);
    assert.match(stderr, /its tasks are on a node that is down/);
  });

  function createService(name: string, ...flags: string[]): Promise<string> {
    const command = [scriptImage.tag, "sh", "-c", "seq 2500; exec httpd -f"];
    const fixed = ["--name", name, "--no-resolve-image", "--stop-signal=SIGKILL"];
    return skep(cluster.first, "service", "create", ...fixed, ...flags, ...command);
  }

  async function openAs(user: string): Promise<Page> {
    const own = ConsoleProcess.ofUser(cluster.first, user);
    servers.push(own);
    const opened = await browser.open(await own.newAddress());
    await opened.waitForResponse("**/api/access/actions?*");
    return opened;
  }

  const see = (text: string, where = page) => where.getByText(text).first().waitFor();
  const button = (name: string, where = page) => where.getByRole("button", { name, exact: true });
  const submit = () => page.locator("dialog [type=submit]").click();
  const messages = () => page.getByRole("region", { name: "Messages" });
});

function fail(route: Route): Promise<void> {
  return route.fulfill({ status: 503, json: { message: "no answer" } });
}
