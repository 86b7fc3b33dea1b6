import assert from "node:assert/strict";
import { runCommand } from "../../../src/base/command.ts";
import { TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const deploy = "deploy --resolve-image never";
const stackDeploy = "stack deploy --resolve-image never --detach=false -c compose.yaml";

const service = (name: string, script: string, more = "") => `
  ${name}: { image: skep-test, restart: always, command: [sh, -c, "${script}"], ${more}
    deploy: { update_config: { monitor: 1s }, restart_policy: { delay: 1s } } }`;
const idle = (word: string) => `trap 'exit 0' TERM; echo ${word}; sleep 9999 & wait`;
/** It notes its start and its slow end in the volume. */
const server = (name: string, volume = "a") =>
  service(
    name,
    "trap 'sleep 2; echo end >> /data/log; exit' TERM; echo start >> /data/log; sleep 9999 & wait",
    `volumes: ["${volume}:/data"],`,
  );
const files = (services: string, volumes = "a: {}, b: {}") => ({
  "compose.yaml": `services:${services}\nvolumes: { ${volumes} }\n`,
});

describe("edits of a project with data", function () {
  this.timeout(400_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
  });
  after(async () => await cluster?.destroy());

  async function assertTurns(project: DeployProject, name: string, turns: number): Promise<void> {
    const log = await until(`${turns} starts`, 120_000, async () => {
      const { stdout } = await project.run(`service exec ${name} cat /data/log`);
      return stdout.split("start").length > turns && stdout;
    });
    assert.equal(log, `${"start\nend\n".repeat(turns - 1)}start\n`);
  }

  it("hand a folder of the project over, also in a deploy of one service", async () => {
    const project = new DeployProject(
      cluster.first,
      "one",
      files(server("db", "./data") + service("web", idle("1"))),
    );
    await project.skep(deploy);
    project.write(files(server("pg", "./data") + service("web", idle("2"))));
    assert.match(await project.skep(`${deploy} nope`, 1), /no service nope; it has pg, web/);
    assert.match(await project.skep(`${deploy} pg`, 1), /takes volume .* from one_db.*--prune/);
    assert.doesNotMatch(await project.skep(`${deploy} --prune pg`), /one_web/);
    await assertTurns(project, "one_pg", 2);
    project.write(files(server("pg", "./other") + service("web", idle("2"))));
    assert.doesNotMatch(await project.skep(`${deploy} web`), /one_pg|left behind/);
    assert.match(await project.skep(`${deploy} --dry-run`, 2), /left behind in one_\S*data/);
    for (const [line, want] of [
      [`${deploy} --dry-run`, "update one_pg"],
      ["rollback --dry-run", "update one_web"],
      ["stack diff 1 2", "create one_pg,remove one_db"],
    ]) {
      const { stdout, exitCode } = await project.run(`${line} --format json`);
      const changes: { Action: string; Name: string }[] = JSON.parse(stdout).Changes;
      assert.deepEqual(
        [changes.map(({ Action, Name }) => `${Action} ${Name}`).join(), exitCode],
        [want, 2],
      );
    }
  });

  it("hand volumes over with `stack deploy`", async () => {
    const project = new DeployProject(cluster.first, "two", files(server("x") + server("y", "b")));
    await project.skep(`${stackDeploy} two`);
    project.write(files(server("x", "b") + server("y")));
    await project.skep(`${stackDeploy} --accept data:x --accept data:y two`);
    await assertTurns(project, "two_x", 2);
    project.write(files(server("x", "b") + server("z")));
    assert.match(await project.skep(`${stackDeploy} two`, 1), /beside service two_y.*--prune/);
    await project.skep(`${stackDeploy} --prune two`);
    await assertTurns(project, "two_z", 3);
  });

  it("hold a service back that `docker stack deploy` has renamed, but not one that it adds", async () => {
    const project = new DeployProject(cluster.first, "ren", {});
    async function byDocker(services: string, ...flags: string[]): Promise<void> {
      // Docker's client takes a single letter for a drive of Windows.
      project.write(files(services.replaceAll('"a:', '"rows:'), "rows: {}"));
      const args = ["--resolve-image=never", `-c${project.folder}/compose.yaml`, ...flags, "ren"];
      const { exitCode, stderr } = await cluster.first.docker("stack", "deploy", ...args);
      assert.equal(exitCode, 0, stderr);
    }
    await byDocker(server("db"));
    await assertTurns(project, "ren_db", 1);
    for (const name of ["pg", "db", "pg"]) await byDocker(server(name));
    await until(
      "the reason",
      120_000,
      async () => /written by service ren_db.*--prune/s.test((await project.run("status")).stdout),
      1_000,
    );
    assert.match(await project.skep(`${deploy} -p ren`, 1), /ren_db.*--prune/);
    await byDocker(server("pg"), "--prune");
    await assertTurns(project, "ren_pg", 2);
    await byDocker(server("x") + server("pg") + server("y"));
    for (const name of ["ren_x", "ren_y"]) await cluster.converged(name, 1, { timeoutMs: 120_000 });
  });

  it("let a database finish its setup while the application exits", async () => {
    const setup = "sleep 30; echo ok > /data/ready; exec httpd -f -h /data";
    const services =
      service("db", setup, 'volumes: ["a:/data"], init: true,') +
      service("app", `wget -qO- http://db/ready || exit 1; ${idle("up")}`);
    const script = (command: string) =>
      `\n  once: { image: skep-test, restart: "no", command: "${command}", depends_on: [db] }`;
    const project = new DeployProject(cluster.first, "slow", files(services + script("false")));
    assert.match(await project.skep(deploy, 1), /slow_once failed.*except for slow_db/s);
    project.write(files(services + script("true")));
    await project.skep(deploy);
    await until("the application", 120_000, async () =>
      /up$/m.test(await project.skep("service logs slow_app")),
    );
    const tasks = await project.skep("service ps -q slow_db slow_once");
    assert.equal(tasks.trim().split("\n").length, 2);
    assert.doesNotMatch((await project.run("status")).stdout, /slow_once/);
  });

  it("do not give it to another project, or to a second copy", async () => {
    const filesOf = (name: string) =>
      files(server("db") + service(name, idle(name)), "a: { name: app-db }");
    const chat = new DeployProject(cluster.first, "chat/docker", filesOf("chat"));
    const wiki = new DeployProject(cluster.first, "wiki/docker", filesOf("wiki"));
    const cloneOf = async (address: string, { folder: cwd }: DeployProject) => {
      await runCommand("git", ["init", ".."], { cwd });
      await runCommand("git", ["remote", "add", "origin", address], { cwd });
    };
    await cloneOf("git@git.test:team/chat.git", chat);
    await chat.skep(deploy);
    assert.match(await wiki.skep(deploy, 1), /chat\/docker, which is another project.* -p NAME/);
    await wiki.skep(`${deploy} --dry-run -p docker`, 2);
    assert.match(await chat.skep(`${deploy} -p staging`, 1), /second copy of stack docker.*app-db/);
    assert.match(
      await wiki.skep(`${deploy} --dry-run -p wiki`, 2),
      /docker_db of stack docker writes too/,
    );
    const sibling = new DeployProject(cluster.first, "chat/admin/docker", filesOf("chat"));
    assert.match(await sibling.skep(deploy, 1), /which is another project/);
    await cloneOf("https://git.test/team/chat", wiki);
    await wiki.skep(`${deploy} --dry-run`, 2);
  });
});
