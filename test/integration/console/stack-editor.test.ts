import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { runCommand } from "../../../src/base/command.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { docker, serviceOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { ConsoleProcess } from "../../support/console/console-process.ts";
import {
  changeImage,
  deploy,
  draftStack,
  editStack,
  press,
  preview,
  see,
  startDeploy,
  submitDialog,
} from "../../support/console/page-steps.ts";
import { assertAccessible, TestBrowser, visit } from "../../support/console/test-browser.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";

const otherImage = { tag: "skep-script:2" };
const common = `stop_signal: SIGKILL
    deploy: { update_config: { monitor: 100ms } }`;
const shopFile = `# The shop.
include: [worker.yaml]
services:
  migrate:
    image: ${scriptImage.tag}
    command: [sh, -c, "sleep 3; echo v1 > /data/schema"]
    volumes: [data:/data]
  app:
    build: .
    command: [sh, -c, "cat /data/schema > /tmp/schema; exec sleep 9999"]
    depends_on: { migrate: { condition: service_completed_successfully } }
    env_file: app.env
    environment:
      BANNER: old # Shown on each page.
      PASSWORD: \${PASSWORD:-default}
      REGION: \${REGION:-nowhere}
      LEAK: \${CONSOLE_ONLY:-none}
    secrets: [token]
    volumes: [data:/data, ./conf:/conf:ro]
    ${common}
volumes: { data: }
secrets: { token: { file: token.key } }
`;
const sleeper = (name: string, more = "") => `services:
  ${name}:
    image: ${scriptImage.tag}
    command: [sleep, "9999"]
    ${common}
    ${more}
`;
const secrets = /first-s3cret|second-s3cret|third-s3cret|api-s3cret|token-s3cret/;

// Each case continues with the stacks that the previous one left.
describe("the console's stack editor", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let shop: DeployProject;
  let server: ConsoleProcess;
  let browser: TestBrowser;
  let page: Page;
  /** All that the editor's routes have sent. */
  const received: string[] = [];

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      workers: 0,
      images: [scriptImage, otherImage],
    });
    await cluster.heartbeatEvery("60s");
    shop = new DeployProject(cluster.first, "shop", {
      "compose.yaml": shopFile,
      "worker.yaml": sleeper("worker"),
      Dockerfile: `FROM ${scriptImage.tag}\nCOPY built /built\n`,
      built: "built\n",
      "conf/site": "mounted\n",
      ".gitignore": "app.env\n*.key\n",
      ".env": "REGION=north\n",
      "app.env": "API_KEY=api-s3cret\n",
      "token.key": "token-s3cret\n",
    });
    const commit = "git -c user.name=t -c user.email=t@example.com commit -qm shop";
    await runCommand("sh", ["-ec", `git init -q; git add -A; ${commit}`], { cwd: shop.folder });
    await shop.skep("env set PASSWORD=first-s3cret");
    await shop.skep("deploy");
    // The server has other values and files than the stack, and must use none of them.
    const { folder: cwd } = new DeployProject(cluster.first, "elsewhere", {
      ".env": "CONSOLE_ONLY=file\n",
      "app.env": "API_KEY=wrong\n",
    });
    const env = { ...process.env, CONSOLE_ONLY: "shell", PASSWORD: "wrong" };
    server = new ConsoleProcess(["-H", `unix://${cluster.first.socket}`], (file, args, options) =>
      spawn(file, args, { ...options, cwd, env }),
    );
    browser = await TestBrowser.launch();
    page = await browser.open(await server.newAddress());
    page.on("dialog", (dialog) => dialog.accept());
    page.on("response", async (response) => {
      if (response.url().includes("/console/stack/"))
        received.push(await response.text().catch(() => ""));
    });
    page.on("websocket", (socket) => {
      if (socket.url().includes("/console/stack/"))
        socket.on("framereceived", ({ payload }) => received.push(String(payload)));
    });
    await see(page, "Live from");
  });

  afterEach(async () => {
    browser.assertClean();
    assert.doesNotMatch(received.splice(0).join("\n"), secrets);
    await visit(page, "stacks");
    await page.reload();
  });

  after(async () => {
    await browser?.close();
    await server?.stop();
    await cluster?.destroy();
  });

  const editor = () => page.getByLabel("YAML", { exact: true });
  const replace = async (from: string, to: string) =>
    editor().fill((await editor().inputValue()).replace(from, to));
  const inApp = async (script: string) =>
    (await skep(cluster.first, "service", "exec", "shop_app", "sh", "-c", script)).trim();
  const envOf = async (service: string) =>
    (await serviceOf(cluster.first, service)).Spec.TaskTemplate.ContainerSpec?.Env ?? [];

  it("edits the stored files, and keeps all that the browser lacks", async () => {
    await editStack(page, "shop");
    assert.equal(await editor().inputValue(), shopFile);
    await preview(page, "no changes");
    shop.write({ "token.key": "not deployed", "conf/site": "not deployed" });
    await replace("BANNER: old", "BANNER: new");
    await preview(page, "environment.BANNER");
    await assertAccessible(page, "stack-stored-files");
    await deploy(page, "shop");
    shop.write({ "token.key": "token-s3cret\n", "conf/site": "mounted\n" });
    assert.deepEqual(await envOf("shop_app"), [
      "API_KEY=api-s3cret",
      "BANNER=new",
      "LEAK=none",
      "PASSWORD=first-s3cret",
      "REGION=north",
    ]);
    const files = await inApp("cat /built /conf/site /run/secrets/token");
    assert.equal(files, "built\nmounted\ntoken-s3cret");
    // The editor continues from the release that it has made.
    await preview(page, "no changes");
  });

  it("keeps the stored variables if the project's own file is opened", async () => {
    await editStack(page, "shop");
    const buffer = Buffer.from(
      readFileSync(join(shop.folder, "compose.yaml"), "utf8").replace("old", "opened"),
    );
    await page.getByLabel("Open file").setInputFiles({ name: "c", mimeType: "text/plain", buffer });
    await page.getByLabel("Variables to add").fill("CONSOLE_ONLY=typed");
    await preview(page, "environment.BANNER");
    await deploy(page, "shop");
    assert.equal(
      await inApp("echo $BANNER $PASSWORD $REGION $API_KEY $LEAK"),
      "opened first-s3cret north api-s3cret typed",
    );
  });

  it("refuses what needs the project's folder", async () => {
    await editStack(page, "shop", (text) => text.replace("build: .", "build: ./other"));
    await preview(page, "the console cannot build");
    await editor().fill(shopFile.replace("token.key", "other.key"));
    await preview(page, /there is no file .*other\.key/);
    await editor().fill(shopFile.replace("./conf:", "./other:"));
    await preview(page, "the editor has no folder");
  });

  it("refuses a draft that was open during a rotation, and keeps its text", async () => {
    await editStack(page, "shop", (text) => text.replace("BANNER: opened", "BANNER: rotated"));
    await preview(page, "environment.BANNER");
    await shop.skep("env set PASSWORD=second-s3cret");
    await startDeploy(page);
    await see(page, "has changed since you opened");
    assert.equal(await inApp("echo $BANNER $PASSWORD"), "opened second-s3cret");
    await preview(page, "has changed since you opened");
    await press(page, "Load the current state");
    await see(page, "Preview (Ctrl+Enter)");
    await preview(page, "environment.BANNER");
    await deploy(page, "shop");
    assert.equal(await inApp("echo $BANNER $PASSWORD"), "rotated second-s3cret");
  });

  it("says that a stopped service starts, and runs a migration before the app", async () => {
    await shop.skep("stop worker");
    await editStack(page, "shop", (text) => text.replace("v1", "v2").replace("rotated", "v2"));
    await preview(page, "service shop_worker is stopped, and starts");
    await see(page, "shop_app waits until shop_migrate has completed");
    assert.doesNotMatch(
      await page.getByRole("region", { name: "Changes" }).innerText(),
      /no tasks/,
    );
    await deploy(page, "shop");
    assert.equal(await inApp("cat /tmp/schema"), "v2");
    await cluster.converged("shop_worker", 1);
  });

  it("leaves `skep env set` working, and has a checkout notice the edit", async () => {
    await shop.skep("env set PASSWORD=third-s3cret");
    assert.equal(await inApp("echo $BANNER $PASSWORD"), "v2 third-s3cret");
    assert.match(await shop.skep("deploy --on-undo refuse", 1), /undoes an edit .* in the console/);
    shop.write({ "compose.yaml": shopFile.replace("v1", "v2").replace("old", "v2") });
    assert.match(await shop.skep("deploy --on-undo refuse"), /no changes|up to date|unchanged/i);
  });

  it("says that the untouched files would undo a change of image", async () => {
    await changeImage(page, "shop_worker", otherImage.tag);
    await editStack(page, "shop");
    await see(page, /The files lack what .* changed by hand: service shop_worker/);
    await preview(page, /this deploy undoes what .* changed by hand/);
    await page.getByRole("combobox", { name: "File" }).selectOption("worker.yaml");
    await replace("stop_signal: SIGKILL", "stop_signal: []");
    await page.getByRole("combobox", { name: "File" }).selectOption("compose.yaml");
    await press(page, "Preview");
    await press(page, "Line 5 of worker.yaml");
    assert.match(await editor().inputValue(), /stop_signal: \[\]/);
  });

  it("generates a file for a stack without one, and sets an outdated edit aside", async () => {
    const blog = new DeployProject(cluster.first, "blog", {
      "c.yaml": sleeper("web", "environment: { PASSWORD: before, MODE: a }"),
    });
    const run = (line: string) => docker(cluster.first, ...line.split(" "));
    await run(`stack deploy --resolve-image never --detach=false -c ${blog.folder}/c.yaml blog`);
    await changeImage(page, "blog_web", otherImage.tag);
    await editStack(page, "blog");
    await see(page, "This file is generated from the running services");
    await preview(page, "no changes");
    await replace("MODE: a", "MODE: b");
    await run("service update -q --no-resolve-image --env-add PASSWORD=after blog_web");
    await preview(page, "has changed since you opened");
    await press(page, "Load the current state");
    const earlier = page.getByRole("textbox", { name: "Your earlier text of compose.yaml" });
    assert.match(await earlier.inputValue(), /MODE: b/);
    await replace("MODE: a", "MODE: b");
    await preview(page, "environment.MODE");
    await deploy(page, "blog");
    assert.deepEqual(await envOf("blog_web"), ["MODE=b", "PASSWORD=after"]);
  });

  it("says that a new stack's name is taken, and where a file is wrong", async () => {
    await draftStack(page, "shop", sleeper("web"));
    await see(page, "This name is taken");
    await preview(page, "stack shop exists already");
    await page.getByLabel("Name of the stack").fill("fresh");
    await editor().fill(sleeper("web").replace("image: ", 'image: "').replace('"9999"', "9"));
    await preview(page, "Line 3");
    await editor().fill(`\n${sleeper("web").replace(scriptImage.tag, "Not An Image")}`);
    await preview(page, "Line 4");
  });

  it("keeps the file of a failed first deploy", async () => {
    const failing = `services:
  web:
    image: ${scriptImage.tag}
    command: ["false"]
    deploy: { mode: replicated-job, restart_policy: { condition: none } }
`;
    await draftStack(page, "fresh", failing);
    await preview(page, "+ service fresh_web");
    await startDeploy(page);
    await see(page, "release 1 of stack fresh failed");
    await preview(page, "service fresh_web");
    await visit(page, "stacks/fresh");
    await page.reload();
    await press(page, "Show and edit");
    await see(page, "which has not succeeded");
    assert.equal(await editor().inputValue(), failing);
    assert.equal(await page.getByText("project's folder").count(), 0);
    await editor().fill(sleeper("web"));
    await preview(page, "service fresh_web");
    await deploy(page, "fresh");
    await cluster.converged("fresh_web", 1);
    await press(page, "Start over");
    await submitDialog(page);
    await see(page, "These are the files of release 2.");
  });
});
