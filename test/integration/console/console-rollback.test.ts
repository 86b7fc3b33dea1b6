import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import { serviceOf, TestCluster } from "../../support/cluster/test-cluster.ts";
import { versionedImage } from "../../support/cluster/versions.ts";
import { ConsoleProcess } from "../../support/console/console-process.ts";
import { press, see, submitDialog } from "../../support/console/page-steps.ts";
import { TestBrowser, visit } from "../../support/console/test-browser.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";

const deploy = { update_config: { monitor: "100ms" } };

describe("a stack's rollback in the console", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let server: ConsoleProcess;
  let browser: TestBrowser;
  let page: Page;

  before(async () => {
    const databases = ["redis:1", "redis:2"].map((tag) => ({ ...versionedImage, tag }));
    cluster = await TestCluster.create({ managers: 1, images: [versionedImage, ...databases] });
    server = new ConsoleProcess(["-H", `unix://${cluster.first.socket}`]);
    browser = await TestBrowser.launch();
    page = await browser.open(await server.newAddress());
    await see(page, "Live from");
  });

  afterEach(() => browser.assertClean());

  after(async () => {
    await browser?.close();
    await server?.stop();
    await cluster?.destroy();
  });

  /** Deploys the versions 1 and 2 of a stack. */
  async function deployTwice(stack: string, composeOf: (version: string) => object) {
    const project = new DeployProject(cluster.first, stack, { ".env": "PW=stored-password" });
    for (const version of ["1", "2"]) {
      project.write({ "compose.yaml": JSON.stringify(composeOf(version)) });
      await project.skep("deploy --resolve-image never");
    }
    return project;
  }

  async function openRollback(stack: string): Promise<void> {
    await visit(page, `releases/${stack}/1`);
    await see(page, `Release 1 of ${stack}`);
    await press(page, "Roll back to 1");
  }

  const tick = (name: string) => page.getByRole("checkbox", { name }).check();
  const web = (VERSION: string) => ({
    "x-skep-on-undo": "refuse",
    services: { web: { image: "skep-versioned", environment: { VERSION, PW: "$PW" }, deploy } },
  });
  const containerOf = async (name: string) =>
    (await serviceOf(cluster.first, name)).Spec.TaskTemplate.ContainerSpec;

  it("keeps a database's image and says so, unless the user asks for the earlier one", async () => {
    const project = await deployTwice("data", (version) => ({
      services: {
        db: {
          image: `redis:${version}`,
          environment: { VERSION: "1" },
          volumes: ["db:/data"],
          deploy,
        },
      },
      volumes: { db: {} },
    }));
    await openRollback("data");
    await see(page, "database data_db keeps the image redis:2");
    await tick("earlier images");
    await see(page, "~ service data_db");
    await see(page, "Going back does not undo a migration");
    await submitDialog(page);
    await project.skep("stack history --wait");
    assert.match((await containerOf("data_db"))?.Image ?? "", /^redis:1/);
  });

  it("needs an answer to undo a manual change, if the stack says refuse", async () => {
    const project = await deployTwice("undone", web);
    await project.skep("service update --env-add FIX=1 web");
    await openRollback("undone");
    await tick("undo:undone_web");
    await submitDialog(page);
    await project.skep("stack history --wait");
    assert.deepEqual((await containerOf("undone_web"))?.Env, ["PW=stored-password", "VERSION=1"]);
  });

  it("keeps a manual change on request", async () => {
    const project = await deployTwice("kept", web);
    await project.skep("service update --env-add FIX=1 web");
    await openRollback("kept");
    await see(page, "This needs your answer");
    await tick("Keep what was changed");
    await page.getByText("This needs your answer").waitFor({ state: "detached" });
    await submitDialog(page);
    await project.skep("stack history --wait");
    const { Env = [] } = (await containerOf("kept_web")) ?? {};
    assert.deepEqual(Env.toSorted(), ["FIX=1", "PW=stored-password", "VERSION=1"]);
  });

  it("shows no stored value, and refuses a preview that is out of date", async () => {
    const project = await deployTwice("stale", web);
    await project.skep("env set PW=rotated-password");
    await openRollback("stale");
    await tick("earlier secrets");
    await see(page, "environment.PW");
    await page.locator("dialog").getByRole("button", { name: "Show values" }).click();
    await page.locator("dialog").getByText('"2" -> "1"').waitFor();
    assert.doesNotMatch(await page.locator("dialog").innerText(), /-password/);
    await project.skep("rollback --to 1");
    await page.locator("dialog [type=submit]").click();
    await see(page, "The cluster has changed meanwhile");
    assert.equal(await project.skep("stack history --format {{.Number}}"), "4\n3\n2\n1\n");
  });
});
