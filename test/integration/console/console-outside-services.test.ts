import assert from "node:assert/strict";
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { must } from "../../../src/base/assert.ts";
import { Pebble } from "../../support/certificates/pebble.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { serviceOf, skep, TestCluster, tasksOf } from "../../support/cluster/test-cluster.ts";
import { ConsoleProcess } from "../../support/console/console-process.ts";
import * as steps from "../../support/console/page-steps.ts";
import { assertAccessible, TestBrowser, visit } from "../../support/console/test-browser.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { TestRegistry } from "../../support/images/test-registry.ts";
import { until } from "../../support/until.ts";
import { type S3Server, startS3 } from "../../support/volumes/repositories.ts";

// Within each group, a case goes on from the previous one.
describe("the console with services outside the swarm", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let server: ConsoleProcess;
  let browser: TestBrowser;
  let page: Page;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [scriptImage] });
    server = new ConsoleProcess(["-H", `unix://${cluster.first.socket}`]);
    browser = await TestBrowser.launch();
    page = await browser.open(await server.newAddress());
    await steps.see(page, "Live from");
  });

  afterEach(() => browser.assertClean());

  after(async () => {
    await browser?.close();
    await server?.stop();
    await cluster?.destroy();
  });

  const run = (line: string, ...more: string[]) => skep(cluster.first, ...line.split(" "), ...more);

  describe("a registry whose tag moves", () => {
    let registry: TestRegistry;
    let tag: string;

    before(async () => {
      registry = await TestRegistry.start(cluster.first.host, "host");
      tag = `${(await registry.serve()).address}/site:stable`;
    });

    after(() => registry?.close());

    /** Moves a tag to an image that prints `version`, and that only the registry has. Returns its short digest. */
    async function push(version: string, name = tag): Promise<string> {
      const cmd = ["sh", "-c", `echo version ${version}; exec sleep 1000`];
      await cluster.first.api(
        "POST",
        "/images/load?quiet=1",
        await buildTestImage({ tag: name, cmd }),
      );
      const output = await run(`push ${name}`);
      await run(`image rm ${name}`);
      return must(/digest: sha256:(\w{12})/.exec(output)?.[1], `a digest in ${output}`);
    }

    /** Waits for a running task other than `former`, and returns its id. It must be of this version. */
    async function runs(version: string, former = ""): Promise<string> {
      const { ID } = await until("a new task", 60_000, async () =>
        (await tasksOf(cluster.first, "site_web")).find(
          (task) => task.ID !== former && task.Status.State === "running",
        ),
      );
      const log = await until("its log", 60_000, () => run(`service logs --raw ${ID}`));
      assert.equal(log, `version ${version}\n`);
      return ID;
    }

    const imageOfWeb = async () =>
      (await serviceOf(cluster.first, "site_web")).Spec.TaskTemplate.ContainerSpec?.Image ?? "";
    let task = "";

    it("pins the digest of the tag in a new stack", async () => {
      const digest = await push("one");
      const web = `{ image: "${tag}", stop_signal: SIGKILL, deploy: { update_config: { monitor: 1s } } }`;
      await steps.draftStack(page, "site", `services:\n  web: ${web}\n`);
      await steps.preview(page, "+ service site_web");
      await steps.deploy(page, "site");
      assert.match(await imageOfWeb(), new RegExp(`:stable@sha256:${digest}`));
      task = await runs("one");
    });

    it("keeps the image in a restart, and gets the new one by its name", async () => {
      await push("two");
      await steps.restart(page, "site_web");
      task = await runs("one", task);
      await steps.changeImage(page, "site_web", tag);
      task = await runs("two", task);
    });

    it("keeps the image of a line that was not edited", async () => {
      const before = await imageOfWeb();
      await push("three");
      await steps.editStack(page, "site", (text) => text.replace("monitor: 1s", "monitor: 2s"));
      await steps.preview(page, "1s -> 2s");
      await steps.deploy(page, "site");
      assert.equal(await imageOfWeb(), before);
    });

    it("deploys an edited image only with the digest of its preview", async () => {
      const next = tag.replace(":stable", ":next");
      const previewed = await push("four", next);
      await page.reload();
      await steps.editStack(page, "site", (text) => text.replace(tag, next));
      await steps.preview(page, previewed);
      const [before, newest] = [await imageOfWeb(), await push("five", next)];
      await steps.startDeploy(page);
      await steps.see(page, /Preview again/);
      assert.equal(await imageOfWeb(), before);
      await steps.preview(page, newest);
      await steps.deploy(page, "site");
      task = await runs("five", task);
    });

    it("rolls back to the image of a release, which the tag has left", async () => {
      await visit(page, "releases/site/1");
      await steps.press(page, "Roll back to 1");
      await steps.see(page, "~ service site_web");
      await steps.submitDialog(page);
      await runs("one", task);
    });
  });

  describe("a repository in S3", () => {
    let s3: S3Server;
    const rows = () => join(cluster.first.host.stateDir, "d/volumes/data/_data/rows");

    before(async function () {
      const started = await startS3(cluster.first.host);
      if (started === undefined) return this.skip();
      s3 = started;
      const secrets = {
        password: "correct horse",
        "s3-access-key": s3.accessKey,
        "s3-secret-key": s3.secretKey,
        "s3-ca": s3.rootPem,
      };
      for (const [Name, data] of Object.entries(secrets))
        await cluster.first.api("POST", "/secrets/create", { Name, Data: btoa(data) });
      const flags = Object.keys(secrets).map((name) => `--${name}-secret=${name}`);
      await run(`swarm repository set ${s3.location}`, ...flags);
      const options = "--name=db --mount=src=data,dst=/data --stop-signal=KILL";
      await run(`service create -d ${options} ${scriptImage.tag} sleep 1000`);
      await cluster.converged("db", 1);
    });

    const listed = () => page.getByRole("table", { name: "Backups" }).locator("tbody tr");

    it("backs a volume up twice, and lists what the bucket has", async () => {
      await visit(page, "volumes/data");
      await steps.see(page, "The volume has no backups yet.");
      for (const [index, content] of ["monday", "tuesday"].entries()) {
        writeFileSync(rows(), content);
        await steps.press(page, "Back up now");
        await steps.submitDialog(page);
        await listed().nth(index).waitFor();
      }
      const inBucket = readdirSync(join(s3.folder, "snapshots")).map((id) => id.slice(0, 8));
      const ids = await listed().locator("code").allInnerTexts();
      assert.equal(ids.filter((id) => inBucket.includes(id)).length, 2, `${ids} of ${inBucket}`);
      assert.ok(!(await page.content()).includes(s3.secretKey));
      await assertAccessible(page, "volume-s3");
    });

    it("restores the older backup, and starts the service on it", async () => {
      writeFileSync(rows(), "wednesday");
      const [former] = await cluster.converged("db", 1);
      await listed().last().getByRole("button", { name: "Restore" }).click();
      await steps.see(page, "data, which restarts db");
      await steps.submitDialog(page);
      const { pid } = await until("a new task", 120_000, async () =>
        (await cluster.containersOf("db").catch(() => [])).find(
          (one) => one.taskId !== former?.ID && one.pid > 0,
        ),
      );
      assert.equal(readFileSync(`/proc/${pid}/root/data/rows`, "utf8"), "monday");
    });
  });

  describe("an ACME authority", () => {
    let pebble: Pebble;

    before(async () => {
      const { host } = cluster.first;
      pebble = await Pebble.on(await cluster.network.addHost(), [host]);
      await pebble.point("shop.example.com", [host]);
      await run("swarm acme set --agree-terms", ...pebble.flags);
    });

    it("shows the certificate of a new site, and why another site has none", async () => {
      const text = `services:
  web:
    image: ${scriptImage.tag}
    command: [sh, -c, "echo welcome >/www/index.html; exec httpd -f -p 80 -h /www"]
    stop_signal: SIGKILL
    x-routes: ["shop.example.com:80", "blog.example.com:80"]
    deploy: { update_config: { monitor: 1s } }
`;
      await steps.draftStack(page, "shop", text);
      await steps.preview(page, "+ service shop_web");
      await steps.deploy(page, "shop");
      await visit(page, "routes");
      await steps.seeRow(page, new RegExp(`^shop.example.com serving .* ${pebble.host.ip}:14000`));
      await steps.seeRow(page, /^blog.example.com .* swarm's CA .*the name has no address in DNS/);
      await assertAccessible(page, "routes-acme");
      assert.equal(
        await until("the site", 60_000, () => fetchSite("shop.example.com")),
        "welcome\n",
      );
    });

    it("shows that certificate too, once the name has an address", async () => {
      await pebble.point("blog.example.com", [cluster.first.host]);
      const name = new RegExp(`^blog.example.com serving .* ${pebble.host.ip}:14000`);
      await page.getByRole("row", { name }).waitFor({ timeout: 180_000 });
      await page.getByText("the name has no address in DNS").first().waitFor({ state: "hidden" });
      assert.equal(
        await until("the site", 60_000, () => fetchSite("blog.example.com")),
        "welcome\n",
      );
      assert.equal(pebble.counts().certificates, 2);
    });

    /** The site's page, if its certificate is from Pebble. */
    async function fetchSite(name: string): Promise<string | undefined> {
      const root = join(pebble.host.stateDir, "issuer.pem");
      writeFileSync(root, pebble.root);
      const options = ["--cacert", root, "--resolve", `${name}:443:${cluster.first.host.ip}`];
      const curl = ["curl", "-sSf", "-m", "10", "--noproxy", "*", ...options, `https://${name}/`];
      return await pebble.host.exec(curl).catch(() => undefined);
    }
  });
});
