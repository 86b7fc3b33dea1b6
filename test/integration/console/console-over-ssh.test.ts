import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type AddressInfo, createServer, type Server } from "node:net";
import { pipeline } from "node:stream";
import type { Page } from "playwright-core";
import type { ReleaseJson } from "../../../src/api/wire/release.ts";
import { must } from "../../../src/base/assert.ts";
import { RemoteLaptop } from "../../support/cluster/remote-laptop.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { noOwnDaemon } from "../../support/cluster/ssh-hosts.ts";
import { getJson, serviceOf, TestCluster, tasksOf } from "../../support/cluster/test-cluster.ts";
import { ConsoleProcess } from "../../support/console/console-process.ts";
import * as steps from "../../support/console/page-steps.ts";
import { TestBrowser, visit } from "../../support/console/test-browser.ts";
import { connectFrom } from "../../support/networks/connect-from.ts";
import { until } from "../../support/until.ts";

// No task runs on h1, which is going to fail. The migration of version 2 waits until the test lets it end.
const composeFile = `x-common: &common
  image: ${scriptImage.tag}
  stop_signal: SIGKILL
  environment: { VERSION: first }
services:
  migrate:
    <<: *common
    command: [sh, -c, "until [ $$VERSION = first -o -e /go ]; do usleep 100000; done"]
    deploy:
      mode: replicated-job
      restart_policy: { condition: none }
      placement: { constraints: [node.hostname==h2] }
  web:
    <<: *common
    command: [sh, -c, "echo serving $$VERSION; exec sleep 1000"]
    depends_on: { migrate: { condition: service_completed_successfully } }
    deploy:
      update_config: { monitor: 1s }
      placement: { constraints: [node.hostname==h3] }
`;

// Each case goes on from the previous one.
describe("the console on a laptop that reaches three managers over SSH", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let laptop: RemoteLaptop;
  let server: ConsoleProcess;
  let relay: Server;
  let browser: TestBrowser;
  let page: Page;

  before(async () => {
    cluster = await TestCluster.create({ managers: 3, images: [scriptImage] });
    laptop = new RemoteLaptop(await cluster.network.addHost());
    for (const manager of cluster.managers) await laptop.getAccess(manager);
    await cluster.heartbeatEvery("30s");
    await laptop.run(`skep context create shop --host ssh://root@${cluster.first.host.ip}`);
    const { stateDir: HOME } = laptop.host;
    const env = { ...noOwnDaemon(HOME), HOME, PATH: `${HOME}/bin:${process.env["PATH"]}` };
    server = new ConsoleProcess(["--context", "shop"], (file, args, options) =>
      laptop.host.spawn(file, args, { ...options, env }),
    );
    browser = await TestBrowser.launch();
    page = await browser.open(await relayTo(await server.newAddress()));
    await steps.see(page, "Live from h1");
  });

  afterEach(() => browser.assertClean());

  after(async () => {
    await browser?.close();
    relay?.close();
    await server?.stop();
    await cluster?.destroy();
  });

  it("previews and deploys a new stack", async () => {
    await steps.draftStack(page, "shop", composeFile);
    await steps.preview(page, "+ service shop_web");
    await steps.deploy(page, "shop");
    await cluster.converged("shop_web", 1);
  });

  it("follows the log of a task on another node, and opens a terminal in it", async () => {
    await visit(page, "services/shop_web");
    await steps.see(page, "shop_web.1 serving first");
    await page.getByLabel("Terminal in shop_web.1").click();
    await steps.see(page, "/ #");
    await page.keyboard.insertText("echo typed-$VERSION >/proc/1/fd/1; exit 4");
    await page.keyboard.press("Enter");
    await steps.see(page, "[exit code 4]");
    await page.getByText("Close terminal").click();
    await steps.see(page, "shop_web.1 typed-first");
  });

  it("follows a deploy to its end on another manager when the leader's host fails", async () => {
    const [leader, survivor] = [await cluster.leader(), cluster.otherManager(cluster.first)];
    assert.equal(leader, cluster.first, "the console is not connected to the leader");
    const webEnv = async () =>
      (await serviceOf(survivor, "shop_web")).Spec.TaskTemplate.ContainerSpec?.Env;
    await steps.editStack(page, "shop", (text) =>
      text.replaceAll("VERSION: first", "VERSION: second"),
    );
    await steps.preview(page, "~ service shop_web");
    await steps.startDeploy(page);
    const migration = await until("the migration", 60_000, async () => {
      return (await cluster.containersOf("shop_migrate", [survivor])).find(({ pid }) => pid > 0);
    });

    await leader.host.die();
    await page.getByText(/Live from h[23]/).waitFor({ timeout: 120_000 });
    assert.deepEqual(await webEnv(), ["VERSION=first"], "web did not wait for the migration");
    writeFileSync(`/proc/${migration.pid}/root/go`, "");

    await steps.seeDeployed(page, "shop");
    assert.deepEqual(await webEnv(), ["VERSION=second"]);
    const releases = await getJson<ReleaseJson[]>(survivor, "/stacks/shop/releases");
    assert.deepEqual(
      releases.map(({ Number: number, State }) => `${number} ${State}`),
      ["2 deployed", "1 deployed"],
    );
    const runs = (await tasksOf(survivor, "shop_migrate")).filter(({ Spec }) =>
      Spec.ContainerSpec?.Env?.includes("VERSION=second"),
    );
    assert.deepEqual(
      runs.map(({ ID, Status }) => [ID, Status.State]),
      [[migration.taskId, "complete"]],
    );
  });

  it("rolls back through the other manager", async () => {
    await visit(page, "releases");
    await steps.seeRow(page, "shop 2 serving");
    await steps.press(page, "Roll back to 1");
    await steps.see(page, "~ service shop_web");
    await steps.submitDialog(page);
    await steps.see(page, "Release 3 of shop");
    await page.getByText("serving", { exact: true }).waitFor();
    const [task] = await cluster.converged("shop_web", 1, {
      by: cluster.otherManager(cluster.first),
    });
    assert.deepEqual(must(task, "a task").Spec.ContainerSpec?.Env, ["VERSION=first"]);
  });

  /** The browser runs outside the laptop's network namespace. Returns the address at which it finds the console. */
  async function relayTo(address: string): Promise<string> {
    const url = new URL(address);
    const port = Number(url.port);
    relay = createServer((socket) => {
      const far = connectFrom(`/run/netns/${laptop.host.name}`, "127.0.0.1", port);
      pipeline(socket, far, socket, () => {});
    });
    await once(relay.listen(0, "127.0.0.1"), "listening");
    url.port = String((relay.address() as AddressInfo).port);
    return url.href;
  }
});
