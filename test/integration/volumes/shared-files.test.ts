import assert from "node:assert/strict";
import { appendFileSync, readFileSync } from "node:fs";
import { managedVolumeName } from "../../../src/api/syntax/managed-volume.ts";
import { skep, sorted, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const waitMs = 120_000;
const deploy = "deploy --resolve-image never";
const idle = "image: skep-test, command: sleep 9999, stop_signal: SIGKILL";
const quickUpdates = "update_config: { monitor: 1s }, rollback_config: { monitor: 1s },";
const service = (mount: string, settings = "", fields = idle) =>
  `{ ${fields}, volumes: ["${mount}"], deploy: { ${settings.includes("job") ? "" : quickUpdates} restart_policy: { condition: on-failure, delay: 200ms }, ${settings} } }`;
const on = (host: string) => `placement: { constraints: [node.hostname==${host}] }`;
const composeFile = (services: Record<string, string>) => ({
  "compose.yaml": `services:\n${Object.entries(services)
    .map(([name, fields]) => `  ${name}: ${fields}\n`)
    .join("")}`,
});

describe("a project path that several tasks mount", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let project: DeployProject;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{}] });
    await cluster.heartbeatEvery("60s");
  });
  afterEach(() => project.skep(`stack rm --no-detach ${project.stack}`));
  after(() => cluster?.destroy());

  const containersOf = (name: string) => cluster.containersOf(`${project.stack}_${name}`);
  const hostsOf = async (name: string) =>
    new Set((await containersOf(name)).map(({ daemon }) => daemon)).size;
  const read = async (name: string, path: string) =>
    (await containersOf(name)).map(({ pid }) => readFileSync(`/proc/${pid}/root${path}`, "utf8"));
  const untilReads = (name: string, path: string, ...texts: string[]) =>
    until(`${texts} in ${name}`, waitMs, async () => {
      const found = await read(name, path).catch(() => []);
      return sorted(found).join() === texts.join();
    });
  const shell = (command: string, name: string, script: string) =>
    skep(cluster.first, "service", command, `${project.stack}_${name}`, "sh", "-c", script);
  const untilRecorded = () =>
    until("the file's volume", waitMs, async () =>
      new RegExp(`${project.stack}_\\S+ .* h\\d`).test(await project.skep("volume ls --cluster")),
    );

  it("is one file for a job, a service, a reader and `service run`", async () => {
    const job = (text: string, settings = "") =>
      service(
        "./orders.json:/in.json",
        `mode: replicated-job, ${settings}`,
        `image: skep-test, command: [sh, -c, "printf '${text}' >>/in.json"]`,
      );
    const services = {
      web: service("./orders.json:/orders.json", "replicas: 2"),
      backup: service("./orders.json:/orders.json:ro"),
    };
    project = new DeployProject(cluster.first, "shop", {
      "orders.json": "project;",
      ...composeFile(services),
    });
    await project.skep(deploy);
    assert.equal(await hostsOf("web"), 2);

    project.write(composeFile({ ...services, import: job("job;") }));
    await project.skep(deploy);
    await untilReads("web", "/orders.json", "project;job;", "project;job;");
    await untilReads("backup", "/orders.json", "project;job;");
    await shell("exec", "web", "printf 'web;' >>/orders.json");
    await shell("run", "import", "printf 'run;' >>/in.json");
    const all = "project;job;web;run;";
    assert.equal(await shell("run", "backup", "cat /orders.json"), all);
    await assert.rejects(shell("exec", "backup", "echo >>/orders.json"), /Read-only/);

    const [{ daemon } = assert.fail()] = await containersOf("backup");
    const host = `h${cluster.members.indexOf(daemon) + 1}`;
    await project.skep(`node drain --wait ${host}`);
    await project.skep(`node update --availability active ${host}`);
    project.write(composeFile({ ...services, import: job("again;") }));
    await project.skep(deploy);
    await untilReads("backup", "/orders.json", `${all}again;`);
    assert.doesNotMatch(await project.skep("status"), /diverged|does not see/);

    project.write(composeFile({ backup: services.backup }));
    await project.skep(`${deploy} --prune`);
    await project.skep("service restart shop_backup");
    assert.deepEqual(await read("backup", "/orders.json"), [`${all}again;`]);
  });

  it("reaches a service that starts right after a job has written it on another node", async () => {
    project = new DeployProject(cluster.first, "seeded", {
      "seed.txt": "project;",
      ...composeFile({
        seed: service(
          "./seed.txt:/seed.txt",
          "mode: replicated-job",
          `image: skep-test, command: [sh, -c, "printf 'job;' >>/seed.txt"]`,
        ),
        web: service(
          "./seed.txt:/seed.txt",
          "replicas: 2",
          `image: skep-test, command: [sh, -c, "cp /seed.txt /first; sleep 9999"], stop_signal: SIGKILL, depends_on: { seed: { condition: service_completed_successfully } }`,
        ),
      }),
    });
    await project.skep(deploy);
    assert.deepEqual(await read("web", "/first"), ["project;job;", "project;job;"]);
    assert.equal((await project.tasks()).length, 3);
  });

  it("gets the writes of a job and a service that start together", async () => {
    const writing = (script: string) =>
      `image: skep-test, command: [sh, -c, "${script}"], stop_signal: SIGKILL`;
    project = new DeployProject(cluster.first, "both", {
      "log.txt": "project;",
      ...composeFile({
        job: service("./log.txt:/log.txt", "mode: replicated-job", writing("printf x >>/log.txt")),
        web: service("./log.txt:/log.txt", "", writing("printf x >>/log.txt; sleep 9999")),
      }),
    });
    await project.skep(deploy);
    await untilReads("web", "/log.txt", "project;xx");
    assert.equal((await project.tasks()).length, 2);
  });

  it("is one file for the replicas of a service, which spread until it is written", async () => {
    project = new DeployProject(cluster.first, "scaled", {
      "app.conf": "project;",
      ...composeFile({ web: service("./app.conf:/app.conf") }),
    });
    await project.skep(deploy);
    await project.skep("service scale scaled_web=2");
    assert.equal(await hostsOf("web"), 2);
    await shell("exec", "web", "printf 'web;' >>/app.conf");
    await untilReads("web", "/app.conf", "project;web;", "project;web;");
    const output = await project.skep("service update --replicas-max-per-node 1 scaled_web", 1);
    assert.match(output, /would not see what tasks write to \/app.conf: its replicas must run/);
  });

  it("is refused for a service that cannot reach it once it is written", async () => {
    const web = service("./app.conf:/app.conf", on("h1"));
    const everywhere = service("./app.conf:/app.conf", "mode: global");
    project = new DeployProject(cluster.first, "apart", {
      "app.conf": "project;",
      ...composeFile({ web, agent: everywhere }),
    });
    await project.skep(deploy);
    assert.equal(await hostsOf("agent"), 2);
    await shell("exec", "web", "printf 'web;' >>/app.conf");
    await until("the problem", waitMs, async () =>
      /apart_agent does not see all writes/.test((await project.run("status")).stdout),
    );
    await project.skep(deploy);

    const agent = service("./app.conf:/app.conf", `mode: global, ${on("h1")}`);
    project.write(composeFile({ web, agent }));
    await project.skep(deploy);
    await untilReads("agent", "/app.conf", "project;web;");
    assert.doesNotMatch((await project.run("status")).stdout, /does not see/);
    for (const [settings, reason] of [
      ["mode: global", /it runs on several nodes/],
      [on("h2"), /no node in common|constraints/],
    ] as const) {
      project.write(
        composeFile({ web, agent, backup: service("./app.conf:/app.conf:ro", settings) }),
      );
      assert.match(await project.skep(deploy, 1), reason);
      assert.deepEqual(await containersOf("backup"), []);
    }
  });

  it("is reported once a service that alone mounts it has written one of several copies", async () => {
    const services = (replicas: number, placement = "") =>
      composeFile({
        agent: service("./agent.conf:/app.conf", `mode: global, ${placement}`),
        web: service(
          "./web.conf:/app.conf",
          `replicas: ${replicas}, placement: { max_replicas_per_node: 1 }`,
        ),
      });
    const files = { "agent.conf": "agent;", "web.conf": "web;" };
    project = new DeployProject(cluster.first, "alone", { ...files, ...services(2) });
    const status = async () => (await project.run("status")).stdout;
    await project.skep(deploy);
    assert.doesNotMatch(await status(), /does not see/);
    for (const name of ["agent", "web"])
      for (const { pid } of await containersOf(name))
        appendFileSync(`/proc/${pid}/root/app.conf`, "task;");
    for (const problem of [
      /alone_agent does not .* several nodes/,
      /alone_web does not .* own copy/,
    ])
      await until(String(problem), waitMs, async () => problem.test(await status()));
    await project.skep(deploy);
    await project.skep("stack rm --no-detach alone");
    await project.skep(deploy);
    await untilReads("agent", "/app.conf", "agent;task;", "agent;task;");
    await untilReads("web", "/app.conf", "web;task;", "web;task;");

    project.write(services(1, on("h1")));
    await project.skep(deploy);
    await until("no problem", waitMs, async () => !/does not see/.test(await status()));
    await untilReads("agent", "/app.conf", "agent;task;");
  });

  it("keeps its node free for the only replica that has written it", async () => {
    const apart = "replicas: 2, placement: { max_replicas_per_node: 1 }";
    project = new DeployProject(cluster.first, "slots", {
      "app.conf": "project;",
      ...composeFile({ web: service("./app.conf:/app.conf", apart) }),
    });
    const volume = managedVolumeName("slots", "web", "/app.conf", 2);
    await project.skep(deploy);
    await skep(
      cluster.first,
      "service",
      "exec",
      "slots_web.2",
      "sh",
      "-c",
      "printf 'two;' >>/app.conf",
    );
    await untilRecorded();
    // One of the two nodes is the first choice of the other replica.
    for (const host of ["h1", "h2"]) {
      await project.skep("stack rm --no-detach slots");
      if (!new RegExp(`${volume} .* ${host}`).test(await project.skep("volume ls --cluster")))
        await project.skep(`volume move ${volume} ${host}`);
      await project.skep(deploy);
      await untilReads("web", "/app.conf", "project;", "project;two;");
    }
  });

  it("fails a deploy whose edit meets that of a task, until a label chooses a side", async () => {
    const withLabel = (label: string) =>
      composeFile({
        web: service("./app.conf:/app.conf", "", `${idle}, labels: { ${label} }`),
        backup: service("./app.conf:/app.conf:ro", "", `${idle}, labels: { ${label} }`),
      });
    project = new DeployProject(cluster.first, "edited", { "app.conf": "one;", ...withLabel("") });
    await project.skep(deploy);
    await shell("exec", "web", "printf 'web;' >>/app.conf");
    await untilRecorded();
    project.write({ "app.conf": "two;" });
    const output = await project.skep(deploy, 1);
    const [, overwrite = "", preserve = ""] = /add `(.*?)`.* with `(.*?)`/.exec(output) ?? [];
    assert.match(output, /both the project and a task have changed \/app.conf/);
    project.write(withLabel(preserve));
    assert.doesNotMatch(await project.skep(deploy), /not in effect/);
    await untilReads("backup", "/app.conf", "one;web;");
    project.write({ "app.conf": "three;", ...withLabel(overwrite) });
    assert.match(await project.skep(`${deploy} web`, 1), /deploy both together/);
    await project.skep(deploy);
    await shell("exec", "web", "printf 'web;' >>/app.conf");
    await untilReads("backup", "/app.conf", "three;web;");
  });

  describe("in a rolling update", () => {
    const web = (label = "") =>
      `{ ${idle}, labels: { ${label} }, volumes: ["./o.txt:/f"], deploy: { replicas: 2, ${on("h1")}, update_config: { delay: 6s, monitor: 1s }, rollback_config: { monitor: 1s } } }`;
    const pids = async () => (await containersOf("web")).map(({ pid }) => pid);
    const deployFirst = async (stack: string) => {
      project = new DeployProject(cluster.first, stack, {
        "o.txt": "one;",
        ...composeFile({ web: web() }),
      });
      await project.skep(deploy);
    };
    // The old and then the new replica each append to the file.
    async function deployWithWrites(content: string): Promise<string> {
      const before = await pids();
      project.write({ "o.txt": content });
      const deployed = project.skep(deploy);
      await until("an old and a new replica", waitMs, async () => {
        const now = await pids();
        const [old, started] = [true, false].map((isOld) =>
          now.find((pid) => before.includes(pid) === isOld),
        );
        if (!old || !started) return false;
        appendFileSync(`/proc/${old}/root/f`, "old;");
        appendFileSync(`/proc/${started}/root/f`, "new;");
        return true;
      });
      return await deployed;
    }

    it("stays one file if the project has got the tasks' version", async () => {
      await deployFirst("copied");
      await shell("exec", "web", "printf 'web;' >>/f");
      await untilRecorded();
      assert.doesNotMatch(await deployWithWrites("one;web;"), /not in effect/);
      assert.deepEqual(await read("web", "/f"), ["one;web;old;new;", "one;web;old;new;"]);
      assert.doesNotMatch(await project.skep("volume ls --cluster"), /copied\S+aside/);

      project.write({ "o.txt": "one;" });
      assert.match(await project.skep(deploy, 1), /both the project and a task/);
      project.write(composeFile({ web: web("skep.overwrite: /f") }));
      await project.skep(deploy);
      assert.deepEqual(await read("web", "/f"), ["one;", "one;"]);
      assert.doesNotMatch((await project.run("status")).stdout, /two versions/);
    });

    it("reports the writes to a replaced version", async () => {
      await deployFirst("raced");
      await deployWithWrites("two;");
      assert.deepEqual(await read("web", "/f"), ["two;new;", "two;new;"]);
      const advice = async () =>
        /"skep (volume rm .*aside.*)"/.exec((await project.run("status")).stdout)?.[1];
      await until("the problem", waitMs, async () => (await advice()) !== undefined);
      await project.skep((await advice()) ?? "");
      await until("no problem", waitMs, async () => (await advice()) === undefined);
    });
  });

  it("stays one file in a rollback to a release whose reader had not joined it", async () => {
    const reader = (fields = idle) => service("./app.conf:/app.conf:ro", "", fields);
    const [web, edited] = [service("./app.conf:/app.conf"), `${idle}, environment: { A: b }`];
    project = new DeployProject(cluster.first, "back", {
      "app.conf": "project;",
      ...composeFile({ backup: reader() }),
    });
    await project.skep(deploy);
    // The running reader joins only in the next deploy that changes it.
    for (const backup of [reader(), reader(edited)]) {
      project.write(composeFile({ web, backup }));
      await project.skep(deploy);
    }
    await shell("exec", "web", "printf 'web;' >>/app.conf");
    await untilReads("backup", "/app.conf", "project;web;");
    assert.doesNotMatch(await project.skep("rollback --to 2"), /left behind|kept.shared/);
    await untilReads("backup", "/app.conf", "project;web;");
    await project.skep("service rollback --to 1 back_backup");
    await untilReads("backup", "/app.conf", "project;web;");
  });

  it("keeps the newer files of a folder when a service that a deploy skipped restarts", async () => {
    const services = { web: service("./site:/site"), cron: service("./site:/site") };
    project = new DeployProject(cluster.first, "site", {
      "site/index.html": "one",
      ...composeFile(services),
    });
    project.write({
      "compose.yaml": `${composeFile(services)["compose.yaml"]}x-skep-mounts: { ./site: volume-with-files }`,
    });
    await project.skep(deploy);
    project.write({ "site/index.html": "two" });
    await project.skep(`${deploy} web`);
    await project.skep("service restart site_cron");
    assert.deepEqual(await read("cron", "/site/index.html"), ["two"]);
    await project.skep("stack rollback site");
    assert.deepEqual(await read("cron", "/site/index.html"), ["one"]);

    // The undo removes the only service that had the new files.
    const broken = service("./site:/site", "", "image: skep-test, command: 'false'");
    project.write({ "site/index.html": "three", ...composeFile({ ...services, broken }) });
    assert.match(await project.skep(`${deploy} broken`, 1), /Deploying release/);
    await untilReads("cron", "/site/index.html", "one");

    await shell("exec", "web", "printf task >/site/index.html");
    project.write(composeFile(services));
    assert.match(await project.skep(deploy, 1), /have changed \/site\/index.html/);
  });
});
