import assert from "node:assert/strict";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { must } from "../../../src/base/assert.ts";
import { byText } from "../../../src/base/lists.ts";
import {
  createScriptService,
  scriptImage,
  setVersion,
} from "../../support/cluster/script-service.ts";
import { getJson, serviceOf, TestCluster } from "../../support/cluster/test-cluster.ts";
import { ConsoleProcess } from "../../support/console/console-process.ts";
import {
  assertAccessible,
  desktop,
  phone,
  TestBrowser,
  visit,
} from "../../support/console/test-browser.ts";
import { until } from "../../support/until.ts";
import { dailyWork } from "./console-pages/daily-work.ts";

const stackFile = `services:
  api:
    image: skep-script:$TAG
    command: sleep 1000
    stop_signal: SIGKILL
    environment: { GREETING: grüß }
    secrets: [token]
    deploy:
      replicas: many
secrets:
  token: { file: ./private/token.txt }
`;

describe("the console's service page, terminal and stack editor", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  let server: ConsoleProcess;
  let browser: TestBrowser;
  let page: Page;

  before(async () => {
    const daemonArgs = [
      "--access-file",
      join(import.meta.dirname, "../../../../test/testdata/console-access.txt"),
    ];
    cluster = await TestCluster.create({
      managers: 1,
      workers: 1,
      images: [scriptImage],
      daemonArgs,
    });
    // Updates wait after their first task for longer than the test runs.
    await createScriptService(
      cluster.first,
      "web",
      'echo "<b>hello</b> from $(hostname)"; exec sleep 1000',
      {
        UpdateConfig: { Parallelism: 1, Delay: 600e9, MaxFailureRatio: 0, Order: "stop-first" },
      },
    );
    await createScriptService(cluster.first, "broken", "seq 900; echo no database >&2; exit 3");
    server = new ConsoleProcess(["-H", `unix://${cluster.first.socket}`]);
    browser = await TestBrowser.launch();
    page = await browser.open(await server.newAddress());
    await see("Live from");
  });

  afterEach(() => browser.assertClean());

  after(async () => {
    await browser?.close();
    await server?.stop();
    await cluster?.destroy();
  });

  const see = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const submit = () => page.locator("dialog [type=submit]").click();
  const closed = () => page.locator("dialog").waitFor({ state: "detached" });

  async function type(line: string): Promise<void> {
    await page.keyboard.insertText(line);
    await page.keyboard.press("Enter");
  }

  async function assertAccessibleTwice(name: string): Promise<void> {
    await assertAccessible(page, name);
    await page.emulateMedia({ colorScheme: "dark" });
    await page.setViewportSize(phone);
    await page.locator("[data-theme=dark]").waitFor();
    await assertAccessible(page, `${name}-dark-phone`);
    await page.emulateMedia({ colorScheme: "light" });
    await page.setViewportSize(desktop);
  }

  it("shows why a task fails, and its last lines", async () => {
    await visit(page, "services/broken");
    await see(/Previous task: .*non-zero exit \(3\)/);
    await page.getByLabel("Filter the log").fill("DATABASE");
    await see("1 line matches.");
    await see("broken.1 no database");
    assert.equal(await page.locator(".log > div").count(), 1);
    // The page has not loaded this line, which is one of the first.
    await page.getByLabel("Regex").check();
    await page.getByLabel("Filter the log").fill("^17$");
    await see("broken.1 17");
    await page.getByLabel("Lines around each match").selectOption("2");
    await see("broken.1 19");
    assert.equal(await page.locator(".log > div").count(), 5);
    assert.equal(await page.locator(".log mark").innerText(), "17");
    await see("1 line matches.");
    await assertAccessible(page, "log-context");
    await page.getByLabel("Filter the log").fill("(");
    await see(/invalid pattern/);
    await page.getByLabel("Filter the log").fill("absent");
    await see("No line matches");
    await page.getByRole("link", { name: "broken.1", exact: true }).click();
    await page.getByRole("region", { name: "Logs of broken.1" }).getByText("no database").waitFor();
    await assertAccessible(page, "service-failing");
  });

  it("says that the service was removed", async () => {
    await cluster.first.api("DELETE", "/services/broken");
    await see("The service broken was removed.");
  });

  it("scales a service, and follows the log of the new task", async () => {
    await visit(page, "services/web");
    await button("Scale").click();
    await page.locator("dialog").getByLabel("Replicas").fill("2");
    await submit();
    await see("2 of 2 tasks");
    await see("web.2 <b>hello</b> from slot2");
  });

  it("shows what the loss of each host would cost", async () => {
    await until(
      "a task of web",
      60_000,
      async () => (await cluster.containersOf("web")).length > 0,
    );
    await page.getByRole("link", { name: "Risks" }).click();
    await page.getByRole("region", { name: "h1" }).getByText("loses its only manager").waitFor();
    await page.getByRole("region", { name: "h2" }).getByText("service web stays down").waitFor();
    await see("skep service update --constraint-rm node.role==worker web");
    await assertAccessibleTwice("risks");
    await visit(page, "services/web");
  });

  it("opens a terminal on another node, which follows the window's size", async () => {
    await page.getByLabel("Terminal in web.2").click();
    await see("/ #");
    await assertAccessible(page, "terminal");
    await type("echo in-$(hostname); while usleep 200000; do stty size; done");
    await see("in-slot2");
    await see(/^\d+ 1\d\d\s*$/);
    await page.setViewportSize(phone);
    await see(/^\d+ [234]\d\s*$/);
    await page.setViewportSize(desktop);
  });

  it("leaves the terminal by the keyboard, which ends its processes", async () => {
    await page.keyboard.press("Shift+Tab");
    await page.keyboard.press("Enter");
    for (const { daemon, id } of await cluster.containersOf("web")) {
      await until("only the task's own process", 30_000, async () => {
        return (
          (await getJson<{ Processes: unknown[] }>(daemon, `/containers/${id}/top`)).Processes
            .length === 1
        );
      });
    }
  });

  it("keeps up with long output, and shows the exit code", async () => {
    await page.getByLabel("Terminal in web.1").click();
    await see("/ #");
    await type("seq 50000 | xargs; exit 4");
    await see("[exit code 4]");
    await see("The session has ended.");
    await page.getByText("Close terminal").click();
  });

  it("pauses, resumes and rolls back an update", async () => {
    await setVersion(cluster.first, "web", "2");
    await button("Pause").click();
    await see("1 of 2 tasks are up to date: update paused on request.");
    await see(/used [\d.]+[KM]iB/);
    await page.getByLabel("CPU over time").locator("canvas").waitFor();
    await assertAccessibleTwice("service");
    await button("Resume").click();
    await see("update in progress");
    await button("Roll back").click();
    await see("- environment.VERSION: (hidden)");
    await page.getByRole("dialog").getByRole("button", { name: "Show values" }).click();
    await see('- environment.VERSION: "2"');
    await submit();
    await closed();
    assert.equal(
      (await serviceOf(cluster.first, "web")).Spec.TaskTemplate.ContainerSpec?.Env,
      undefined,
    );
  });

  it("lists the revisions, and restores a chosen one", async () => {
    await page.getByRole("table", { name: "Revisions" }).getByText("rollback to 1").waitFor();
    await assertAccessibleTwice("revisions");
    for (const [number, line] of [
      [2, "+"],
      [1, "-"],
    ]) {
      await button(`Restore ${number}`).click();
      await see(`${line} environment.VERSION`);
      await submit();
      await closed();
      await see(`rollback to ${number}`);
    }
    const { Spec } = await serviceOf(cluster.first, "web");
    assert.equal(Spec.TaskTemplate.ContainerSpec?.Env, undefined);
  });

  it("sets a policy for the autoscaler, and shows its reason", async () => {
    await createScriptService(cluster.first, "auto", "exec sleep 1000");
    await visit(page, "services/auto");
    await button("Set autoscaling").click();
    await page.locator("dialog").getByLabel("Policy").fill("min=5,max=2,cpu=70");
    await submit();
    await page
      .locator("dialog")
      .getByRole("alert")
      .getByText(/min.*max/)
      .waitFor();
    await page.locator("dialog").getByLabel("Policy").fill("max=3,window=00:00-24:00/2");
    await submit();
    await page.getByRole("row", { name: /1 → 2.*00:00/ }).waitFor();
    assert.equal(await button("Scale").count(), 0);
    await assertAccessible(page, "service-autoscaled");
    await button("Set autoscaling").click();
    await page.locator("dialog").getByLabel("Policy").fill("off");
    await submit();
    await button("Scale").waitFor();
  });

  it("opens a file from Windows, and leads to the lines of its errors", async () => {
    await visit(page, "stacks");
    await page.getByText("New stack").click();
    await page.getByLabel("Name of the stack").fill("shop");
    const file = { name: "compose.yml", mimeType: "text/plain" };
    await page
      .getByLabel("Open file")
      .setInputFiles({ ...file, buffer: Buffer.from(stackFile, "latin1") });
    await see("compose.yml:6: not UTF-8 text");
    const buffer = Buffer.from(`\ufeff${stackFile.replaceAll("\n", "\r\n")}`, "utf16le");
    await page.getByLabel("Open file").setInputFiles({ ...file, buffer });
    await until(
      "the text",
      30_000,
      async () => (await page.getByLabel("YAML").inputValue()) === stackFile,
    );
    await button("Preview").click();
    await see("there is no file ./private/token.txt");
    await see("variable TAG is not set");
    await assertAccessible(page, "stack-errors");
    await button("Line 9").click();
    await page.keyboard.insertText("      replicas: 1");
  });

  it("shows the diff and the placement before it deploys", async () => {
    await page
      .getByLabel("Attach files")
      .setInputFiles({ name: "token.txt", mimeType: "text/plain", buffer: Buffer.from("t") });
    await button("Detach token.txt").waitFor();
    await page.getByLabel("Variables").fill("TAG=1");
    assert.ok(await button("Deploy").isDisabled());
    await page.getByLabel("YAML").press("Control+Enter");
    await see("+ secret shop_token");
    await see(/h\d: 1 new task/);
    await assertAccessibleTwice("stack-preview");
    assert.equal((await cluster.first.api("GET", "/services/shop_api")).status, 404);
    await button("Deploy").click();
    await see("Stack shop is deployed.");
    const [task] = await cluster.converged("shop_api", 1);
    assert.deepEqual(must(task, "a task").Spec.ContainerSpec?.Env, ["GREETING=grüß"]);
  });

  it("starts from the stored file, and refuses an outdated draft", async () => {
    await visit(page, "stacks");
    await page.getByRole("link", { name: "shop", exact: true }).click();
    await button("Show and edit").click();
    await button("Preview").click();
    await see("no changes");
    const editor = page.getByLabel("YAML");
    await editor.fill((await editor.inputValue()).replace("replicas: 1", "replicas: 2"));
    await button("Preview").click();
    await see("~ deploy.replicas: 1 -> 2");
    await setVersion(cluster.first, "shop_api", "2");
    await button("Deploy").click();
    await see("stack shop has changed since you opened its files");
    assert.equal((await serviceOf(cluster.first, "shop_api")).Spec.Mode.Replicated?.Replicas, 1);
    await button("Preview").click();
    await button("Load the current state").click();
    await see("The files lack what");
  });

  it("deploys a harmful change only once its finding is accepted", async () => {
    const editor = page.getByLabel("YAML");
    const routed = (options: string) =>
      `services:\n  api:\n    image: skep-script:1\n    command: httpd -f -p 80 -h /\n    stop_signal: SIGKILL\n    x-routes: ["shop.test:80${options}"]\n`;
    await editor.fill(routed(",allow=10.0.0.0/8"));
    await button("Preview").click();
    await see("Dry run");
    await button("Deploy").click();
    await see("Stack shop is deployed.");
    await editor.fill(routed(""));
    await button("Preview").click();
    await see("site shop.test loses the protection of allow=10.0.0.0/8");
    await assertAccessible(page, "stack-answers");
    await button("Deploy").click();
    const routesOfApi = async () =>
      (await serviceOf(cluster.first, "shop_api")).Spec.Labels["skep.routes"];
    assert.match(String(await routesOfApi()), /allow=/);
    await page.getByLabel("Accept allow:shop.test").check();
    await button("Deploy").click();
    await see("Stack shop is deployed.");
    assert.equal(await routesOfApi(), "shop.test:80");
  });

  it("removes a stack", async () => {
    await button("Remove").click();
    await submit();
    await see("There are no stacks yet.");
    assert.deepEqual(await getJson(cluster.first, "/secrets"), []);
  });

  dailyWork(() => ({ cluster, page, assertAccessibleTwice, becomeUser }));

  async function becomeUser(user: string): Promise<Page> {
    await page.close();
    await server.stop();
    server = ConsoleProcess.ofUser(cluster.first, user);
    page = await browser.open(await server.newAddress());
    await see("Live from");
    return page;
  }

  describe("with roles", () => {
    const changes =
      /^(Change image|Restart|Run now|Scale|Set autoscaling|Roll back|Restore|Undo|Resume|Pause|Terminal|Move|Back up now|Create|Remove|Drain|Promote|Demote|Set label|New stack|Show and edit|Risks)/;

    /** The changes that the page offers, once the daemon has said which ones are allowed. */
    async function offeredAt(path: string, text: string): Promise<string[]> {
      const asked = page.waitForResponse(/access\/actions/);
      await visit(page, path);
      await Promise.all([asked, see(text)]);
      const texts = await page.locator("a, button").allInnerTexts();
      return [...new Set(texts.flatMap((label) => changes.exec(label)?.[0] ?? []))].sort(byText);
    }

    it("offers a reader no change", async () => {
      await becomeUser("bob");
      for (const [path, text] of [
        ["services/web", "web.2"],
        ["nodes/h2", "Labels"],
        ["networks", "store_default"],
        ["stacks", "store_web"],
        ["releases/store", "Rollback to 1"],
        ["volumes/store_data", "Backups"],
        ["stacks/store", "API_KEY"],
      ] as const)
        assert.deepEqual(await offeredAt(path, text), [], path);
      await button("Show").click();
      assert.match(await page.getByRole("textbox", { name: "compose.yaml" }).inputValue(), /web:/);
      await assertAccessible(page, "reader-stack");
    });

    it("offers a deployer the changes of their own stack", async () => {
      await becomeUser("storekeeper");
      for (const [path, text, want] of [
        // The right for the routes of store_web is missing.
        ["services/store_web", "store_web.1", /^Scale$/],
        [
          "services/store_db",
          "store_db.1",
          /^Change image,.*Restart,.*Scale,Set autoscaling,Terminal$/,
        ],
        ["nodes/h2", "Labels", /^$/],
        ["stacks", "store_web", /^New stack$/],
        ["stacks/store", "API_KEY", /Remove,Roll back,Run now,Show and edit$/],
        ["networks", "store_default", /^Remove$/],
      ] as const) {
        await until(`the buttons of ${path}`, 60_000, async () =>
          want.test(String(await offeredAt(path, text))),
        );
        await assertAccessible(page, `deployer-${path.replace("/", "-")}`);
      }
    });
  });
});
