import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { chmodSync, readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { archiveLabel } from "../../../src/api/syntax/project-files/marks.ts";
import type { SecretJson } from "../../../src/api/wire/secret.ts";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { previewDraft, stackFiles } from "../../../src/console/server/draft-routes.ts";
import { requestSession } from "../../../src/console/server/request-session.ts";
import { readState } from "../../../src/operations/stacks/stack-state.ts";
import { exportStack } from "../../../src/project/export/export-stack.ts";
import { getJson, nodeIdOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const compose = `
x-base: &base
  image: skep-test
  command: [sh, -c, "test ! -e /conf/broken || exit 3; touch /dev/shm/up; trap 'exit 0' TERM; sleep 9999 & wait"]
services:
  app:
    <<: *base
    user: "1234:55"
    volumes: [./public/uploads:/www, ./conf:/conf, ./run.sh:/run.sh]
    healthcheck: { test: [CMD, test, -e, /dev/shm/up], interval: 1s }
    deploy: { update_config: { order: start-first, monitor: 1s }, rollback_config: { monitor: 1s } }
  web:
    <<: *base
    volumes: [./public:/site:ro, ./public/uploads/thumbs:/thumbs, ./acme.json:/acme.json]
    deploy: { update_config: { monitor: 1s } }
  docs:
    <<: *base
    user: "1234"
    volumes: [./large:/large:ro, ./tls.key:/tls.key:ro]
    deploy: { replicas: 2, placement: { constraints: [node.role == worker] }, update_config: { monitor: 1s, parallelism: 2 } }
`;
const deploy = "deploy --resolve-image never";
const waitMs = 120_000;

// Each case continues with the stack that the previous one left.
describe("the files and folders of a project", function () {
  this.timeout(400_000);
  const password = randomBytes(16).toString("hex");
  let cluster: TestCluster;
  let site: DeployProject;
  let manager: TestDaemon;

  const inside = async (service: string, script: string) =>
    (await skep(manager, "service", "exec", `site_${service}`, "sh", "-c", script))
      .trim()
      .split("\n");
  const taskOf = async (service: string) =>
    must((await cluster.converged(`site_${service}`, 1, { timeoutMs: waitMs }))[0], "a task");
  const untilOldFiles = () =>
    until(
      "the old files",
      waitMs,
      async () => (await inside("app", "ls /conf").catch(() => [])).join() === "a.yml,b.yml,state",
    );

  before(async () => {
    cluster = await TestCluster.create({ managers: 3, workers: 1, images: [{}] });
    await cluster.heartbeatEvery("30s");
    manager = cluster.first;
    site = new DeployProject(manager, "site", {
      "compose.yaml": compose,
      "public/index.html": "home\n",
      "conf/a.yml": "a1\n",
      "conf/b.yml": "b1\n",
      "run.sh": "#!/bin/sh\necho one\n",
      "acme.json": "",
      "tls.key": `${password}\n`,
      "large/key": `${password}\n`,
      "large/page": "one\n",
      "large/deep/blob": "x".repeat(2_000_000),
    });
    chmodSync(join(site.folder, "run.sh"), 0o750);
    chmodSync(join(site.folder, "tls.key"), 0o600);
  });
  after(async () => await cluster?.destroy());

  it("says in a dry run what each mount becomes, and stores nothing", async () => {
    const output = await site.skep(`${deploy} --dry-run`, 2);
    assert.equal(output.match(/^mount /gm)?.length, 8, output);
    assert.match(
      output,
      /^mount \.\/public\/uploads\/thumbs: thumbs in the volume site_public-uploads$/m,
    );
    assert.deepEqual(await getJson(manager, "/secrets"), []);
    assert.equal((await getJson<unknown[]>(manager, "/images/json")).length, 1);
  });

  it("gives tasks the files with their modes, and folders that their user can write", async () => {
    assert.match(await site.skep(deploy), /Sending \.\/large/);
    assert.deepEqual(
      await inside(
        "app",
        "/run.sh; stat -c %a:%u:%g /run.sh; ls /www; echo pic > /www/pic; echo mine > /conf/state",
      ),
      ["one", "750:1234:55", "thumbs"],
    );
    assert.deepEqual(
      await inside(
        "web",
        "echo small > /thumbs/t; echo cert > /acme.json; cd /site; cat index.html uploads/pic uploads/thumbs/t",
      ),
      ["home", "pic", "small"],
    );
    for (const task of ["docs.1", "docs.2"])
      assert.deepEqual(
        await inside(
          task,
          "cat /tls.key /large/key; wc -c < /large/deep/blob; touch /large/x || echo read-only",
        ),
        [password, password, "2000000", "read-only"],
      );
  });

  it("keeps travelling files off the nodes' disks and out of the API", async () => {
    const folders = cluster.members.map(({ host }) => join(host.stateDir, "d"));
    const found = await tryCommand("grep", ["-rlF", "-D", "skip", password, ...folders]);
    assert.deepEqual([found.stdout, found.exitCode], ["", 1], found.stderr);
    for (const path of ["/secrets", "/services", "/stacks/site/releases/1"])
      assert.ok(!JSON.stringify(await getJson(manager, path)).includes(password));
  });

  it("sends nothing from another checkout to another manager", async () => {
    const other = new DeployProject(must(cluster.managers[1], "a manager"), "site", {});
    await tryCommand("cp", ["-rT", site.folder, other.folder]);
    other.write({ "public/uploads/PG_VERSION": "17" });
    const output = await other.skep(deploy);
    assert.match(output, /No changes/);
    assert.doesNotMatch(output, /Sending/);
  });

  it("stays as it is in the console's editor, with the exported file and with the project's", async () => {
    const client = new ApiClient(`unix://${manager.socket}`);
    const { signal } = new AbortController();
    const call = { client, signal, session: requestSession(client, signal) };
    const { files, base } = await stackFiles({ ...call, body: { name: "site" } });
    assert.deepEqual(files, [{ path: "compose.yaml", text: compose }]);
    for (const text of [exportStack("site", await readState(call.session, "site")), compose]) {
      const sources = [{ path: "compose.yaml", text }];
      const { errors, plan } = await previewDraft({
        ...call,
        body: { name: "site", base, sources, variables: "" },
      });
      assert.deepEqual(errors, []);
      assert.doesNotMatch(must(plan, "a plan").diff, /volumes|Mounts|secret/i);
    }
  });

  it("replaces the users of changed files, and brings the old ones back in a rollback", async () => {
    const web = await taskOf("web");
    site.write({
      "run.sh": "#!/bin/sh\necho two\n",
      "conf/a.yml": "a2\n",
      "conf/c.yml": "c2\n",
      "large/page": "two\n",
    });
    rmSync(join(site.folder, "conf/b.yml"));
    const seen = async () => [
      ...(await inside("app", "/run.sh; cat /conf/*")),
      ...(await inside("docs.1", "cat /large/page")),
    ];
    await site.skep(deploy);
    assert.deepEqual(await seen(), ["two", "a2", "c2", "mine", "two"]);
    for (const daemon of cluster.members) await daemon.api("POST", "/images/prune");
    await site.skep("stack rollback");
    assert.deepEqual(await seen(), ["one", "a1", "b1", "mine", "one"]);
    assert.equal((await taskOf("web")).ID, web.ID);
  });

  it("gives a task that outlives a failed release its files back", async () => {
    site.write({ "conf/broken": "", "large/page": "one\n" });
    await site.skep(deploy, 1);
    await untilOldFiles();
  });

  it("does so too if the job that it waits for has failed", async () => {
    const job =
      "  check: { <<: *base, volumes: [./conf:/conf], deploy: { mode: replicated-job, restart_policy: { condition: none } } }";
    const waits = "depends_on: { check: { condition: service_completed_successfully } }";
    site.write({ "compose.yaml": compose.replace("  app:", `${job}\n  app:\n    ${waits}`) });
    assert.match(await site.skep(deploy, 1), /non-zero exit \(3\)/);
    await untilOldFiles();
  });

  it("moves the folders with their tasks", async () => {
    await inside("app", "echo edited > /conf/a.yml");
    const { NodeID } = await taskOf("app");
    const ids = await Promise.all(cluster.members.slice(1).map(nodeIdOf));
    await skep(
      manager,
      "volume",
      "move",
      "site_conf",
      must(
        ids.find((id) => id !== NodeID),
        "a node",
      ),
    );
    await Promise.all([taskOf("app"), taskOf("web")]);
    assert.deepEqual(await inside("app", "cat /conf/* /www/pic"), ["edited", "b1", "mine", "pic"]);
    assert.deepEqual(await inside("web", "cat /acme.json"), ["cert"]);
  });

  it("has a second copy of large files when the manager that got them is lost", async () => {
    const idle = new DeployProject(manager, "idle", {
      "compose.yaml": `services: { a: { image: skep-test, command: [sleep, "999"], stop_signal: SIGKILL, volumes: [./big:/big:ro], deploy: { replicas: 0, placement: { constraints: [node.role == worker] } } } }`,
      big: "y".repeat(100_000),
    });
    await idle.skep(deploy);
    const secrets = await getJson<SecretJson[]>(manager, "/secrets");
    const image = secrets.find(({ Spec }) => Spec.Name.startsWith("idle_"))?.Spec.Labels[
      archiveLabel
    ];
    await until("a second copy", waitMs, async () => {
      const answers = await Promise.all(
        cluster.members.slice(1).map((member) => member.api("GET", `/images/${image}/json`)),
      );
      return answers.some(({ status }) => status === 200);
    });
    await manager.stop("SIGKILL");
    manager = must(cluster.managers[1], "a manager");
    await until(
      "a leader",
      waitMs,
      async () => (await manager.skep("service", "scale", "-d", "idle_a=1")).exitCode === 0,
    );
    await cluster.converged("idle_a", 1, { timeoutMs: waitMs, by: manager });
    assert.match(await skep(manager, "service", "exec", "idle_a", "wc", "-c", "/big"), /^100000 /);
  });

  it("frees the memory when the tasks have ended", async () => {
    const mounts = () =>
      readFileSync(`/proc/${cluster.workers[0]?.pid}/mountinfo`, "utf8")
        .split("\n")
        .filter(
          (line) =>
            line.includes(`${cluster.workers[0]?.host.stateDir}/`) && /\/(shared|own)-/.test(line),
        );
    assert.notDeepEqual(mounts(), []);
    await skep(manager, "service", "rm", "idle_a", "site_docs", "site_app", "site_web");
    await until("no mounts", waitMs, async () => mounts().length === 0);
  });
});
