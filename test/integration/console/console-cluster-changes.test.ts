import assert from "node:assert/strict";
import type { Page } from "playwright-core";
import type { NodeJson } from "../../../src/api/wire/node.ts";
import type { TaskJson } from "../../../src/api/wire/task.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, serviceOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { ConsoleProcess } from "../../support/console/console-process.ts";
import { assertAccessible, TestBrowser, visit } from "../../support/console/test-browser.ts";
import { until } from "../../support/until.ts";

// Each case continues with what the one before has left.
describe("changes of nodes and services in the console", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let browser: TestBrowser;
  let server: ConsoleProcess;
  let page: Page;

  const run = (line: string) => skep(cluster.first, ...line.split(" "));
  const see = (text: string | RegExp) => page.getByText(text).first().waitFor();
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const dialog = () => page.getByRole("dialog");
  const submit = () => dialog().locator("[type=submit]").click();
  const closed = () => dialog().waitFor({ state: "detached" });
  const worker = () => getJson<NodeJson>(cluster.first, "/nodes/h2");
  const create = "service create -q --stop-signal KILL --update-monitor 1s";

  before(async () => {
    const versions = ["1", "2"].map((version) => ({ tag: `store:${version}`, files: { version } }));
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{}, ...versions] });
    server = new ConsoleProcess(["-H", `unix://${cluster.first.socket}`]);
    browser = await TestBrowser.launch();
    page = await browser.open(await server.newAddress());
  });

  afterEach(() => browser.assertClean());
  after(() => Promise.all([browser?.close(), server?.stop(), cluster?.destroy()]));

  it("shows the CLI's warning before a drain takes a site down", async () => {
    const onWorker = `${create} --constraint node.hostname==h2`;
    await run(`${onWorker} --name site --route shop.test:80 skep-test httpd -f -p 80 -h /`);
    await run(`${onWorker} --name db --mount src=data,dst=/data skep-test sleep 3600`);
    const finding =
      "no other node takes the last task of service site, so visitors of shop.test get 503";
    const refused = await cluster.first.skep("node", "drain", "--on-undo", "refuse", "h2");
    assert.ok(refused.stderr.includes(finding), refused.stderr);
    await visit(page, "nodes/h2");
    await press("Drain");
    await dialog().getByText(finding).waitFor();
    await assertAccessible(page, "drain");
    assert.equal((await worker()).Spec.Availability, "active");
    await submit();
    await closed();
    assert.equal((await worker()).Spec.Availability, "drain");
  });

  it("does not call a node drained while its database runs there", async () => {
    await page
      .getByRole("region", { name: "Messages" })
      .getByText(/volume data/)
      .first()
      .waitFor();
    await see(/draining, \d tasks? left/);
    const tasks = await getJson<TaskJson[]>(cluster.first, '/tasks?filters={"service":["db"]}');
    assert.deepEqual(
      tasks.map(({ Status }) => Status.State),
      ["running"],
    );
    assert.equal(await page.getByText("drained", { exact: true }).count(), 0);
    await run("service rm db site");
    await page.getByText("drained", { exact: true }).waitFor();
  });

  it("lists no dead task after an undo, and warns before a failed revision is restored", async () => {
    const flags = "--update-order start-first --update-failure-action rollback";
    await run(`${create} ${flags} --name web skep-test sleep 3600`);
    const failed = await cluster.first.skep("service", "update", "--args", "false", "web");
    assert.match(failed.stderr, /rolled back/);
    await visit(page, "services/web");
    const tasks = page.getByRole("table", { name: "Tasks" });
    await tasks.getByText("running").waitFor();
    await until("only the running task", 30_000, async () => {
      return (await tasks.getByRole("link", { name: /^web\./ }).count()) === 1;
    });
    await page.getByLabel("Show earlier tasks").check();
    await tasks.getByText("failed").first().waitFor();
    await press("Restore 2");
    await dialog().getByText("revision 2 of service web has failed").waitFor();
    await press("Cancel");
  });

  it("restarts and scales a service", async () => {
    const before = (await serviceOf(cluster.first, "web")).Spec.TaskTemplate.ForceUpdate;
    await press("Restart");
    await submit();
    await closed();
    await press("Scale");
    await dialog().getByLabel("Replicas").fill("2");
    await submit();
    await closed();
    const { TaskTemplate, Mode } = (await serviceOf(cluster.first, "web")).Spec;
    assert.deepEqual([TaskTemplate.ForceUpdate, Mode.Replicated?.Replicas], [before + 1, 2]);
  });

  it("gives a database an older image only once the downgrade is accepted", async () => {
    const database = "--name store --label skep.database=true --mount src=rows,dst=/data";
    await run(`${create} ${database} store:1 sleep 3600`);
    await run("service update -q --image store:2 store");
    const image = async () =>
      (await serviceOf(cluster.first, "store")).Spec.TaskTemplate.ContainerSpec?.Image ?? "";
    await visit(page, "services/store");
    await page.getByRole("heading", { name: "store", exact: true }).waitFor();
    await press("Change image");
    await dialog().getByRole("textbox", { name: "Image" }).fill("store:1");
    await dialog().getByLabel("even if it cannot be found").check();
    await submit();
    await dialog().getByLabel("Accept downgrade:store").check();
    assert.match(await image(), /^store:2/);
    await submit();
    await closed();
    assert.match(await image(), /^store:1/);
  });

  it("does not claim that a node that is down became a manager", async () => {
    await must(cluster.workers[0], "the worker").stop("SIGKILL");
    await until("it is down", 60_000, async () => (await worker()).Status.State === "down");
    await visit(page, "nodes/h2");
    await press("Promote");
    await dialog().getByText("this takes effect only when it is back").waitFor();
    await submit();
    await see("h2 is down, so it has no vote");
    await see("promotion pending");
    assert.match(await run("node promote h2"), /^Node h2 will become a manager when it is back/);
    assert.doesNotMatch(await run("timeline"), /became a manager/);
  });
});
