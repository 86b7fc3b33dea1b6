import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { buffer, text } from "node:stream/consumers";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import {
  docker,
  getJson,
  serviceOf,
  skep,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

const compose = `
version: "3.8"
services:
  web:
    image: ${scriptImage.tag}
    command: [sh, -c, "echo kept > /data/file; exec sleep 1000"]
    stop_signal: SIGKILL
    healthcheck: { test: 'test -n "$$PW"', interval: 1m }
    ports: [{ target: 80, published: 8080, mode: host }]
    volumes: [data:/data]
    secrets: [pw, { source: pw, env: PW }]
    deploy:
      placement: { constraints: [node.role==worker] }
      update_config: { monitor: 100ms }
      rollback_config: { monitor: 100ms }
volumes: { data: {} }
secrets: { pw: { file: ./pw } }
`;

describe("versions of secrets, secrets as variables, and service run", function () {
  this.timeout(120_000);
  const [first, second, third] = ["a", "b", "c"].map((one) => one + randomBytes(8).toString("hex"));
  let cluster: TestCluster;
  let manager: TestDaemon;
  let worker: TestDaemon;

  function write(name: string, content: string): string {
    writeFileSync(join(manager.host.stateDir, name), content);
    return join(manager.host.stateDir, name);
  }
  const passwords = async () =>
    (
      await skep(
        manager,
        "service",
        "exec",
        "s_web",
        "sh",
        "-c",
        'echo "[$PW]" $(cat /run/secrets/pw)',
      )
    ).trim();
  const secretId = async () =>
    (await serviceOf(manager, "s_web")).Spec.TaskTemplate.ContainerSpec?.Secrets?.[0]?.SecretID;
  const run = (script: string, ...flags: string[]) =>
    spawn(binaries.skep, [
      "-H",
      `unix://${manager.socket}`,
      "service",
      "run",
      ...flags,
      "s_web",
      "sh",
      "-c",
      script,
    ]);
  const detach = async (script: string, ...flags: string[]) =>
    (await skep(manager, "service", "run", "-d", ...flags, "s_web", "sh", "-c", script)).trim();
  const workerId = async () =>
    (await skep(manager, "node", "ls", "-q", "-f", "role=worker")).trim();
  const noRunIsLeft = () =>
    until("the removal of the one-off task", 60_000, async () => {
      const all = await getJson<{ Names: string[] }[]>(worker, "/containers/json?all=1");
      return !all.some(({ Names }) => Names.join().includes(".run."));
    });

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [scriptImage] });
    [manager, worker] = [cluster.first, must(cluster.workers[0], "a worker")];
    write("pw", `${first}\n`);
    await skep(manager, "stack", "deploy", "--detach=false", "-c", write("c.yml", compose), "s");
  });

  after(() => cluster?.destroy());

  // Effect of compose: secrets[].env
  it("gives a variable to the task, its health check and exec, and shows it nowhere", async () => {
    assert.equal(await passwords(), `[${first}] ${first}`);
    const { id, taskId } = must((await cluster.containersOf("s_web"))[0], "a task");
    assert.equal((await worker.api("POST", `/commit?container=${id}&repo=copy`, {})).status, 201);
    const shown = [
      await getJson(manager, "/services/s_web"),
      await getJson(manager, `/tasks/${taskId}`),
      await getJson(worker, `/containers/${id}/json`),
      await getJson(worker, "/images/copy/json"),
    ];
    assert.ok(!JSON.stringify(shown).includes(`${first}`));
    const skipped = ["--exclude-dir=rootfs", "--exclude-dir=secrets"];
    const found = await tryCommand("grep", ["-rlsF", ...skipped, `${first}`, worker.host.stateDir]);
    assert.equal(found.stdout, "");
  });

  it("rolls a new version out and back, and collects the one that nothing needs", async () => {
    const oldest = await secretId();
    await skep(manager, "secret", "update", "s_pw", write("pw", `${second}`));
    assert.equal(await passwords(), `[${second}] ${second}`);
    await skep(manager, "service", "rollback", "--restore-values", "s_web");
    assert.equal(await passwords(), `[${first}] ${first}`);
    await docker(manager, "service", "update", "-d", "--label-add", "a=b", "s_web");
    assert.equal(await secretId(), oldest);
    assert.match(await docker(manager, "secret", "ls", "--format", "{{.Name}}"), /^s_pw\n?$/);
    const unused = (await getJson<{ ID: string }>(manager, "/secrets/s_pw")).ID;
    write("pw", `${third}`);
    const forDocker = write("c.yml", compose.replace("env: PW", 'target: "env:PW"'));
    await docker(manager, "stack", "deploy", "--resolve-image=never", "-c", forDocker, "s");
    await until("the update", 60_000, async () => {
      return (await serviceOf(manager, "s_web")).UpdateStatus?.State === "completed";
    });
    assert.equal(await passwords(), `[${third}] ${third}`);
    await until("the collection", 30_000, async () => {
      return (await manager.api("GET", `/secrets/${unused}`)).status === 404;
    });
    assert.equal((await manager.api("GET", `/secrets/${oldest}`)).status, 200);
  });

  it("runs a command with the secrets, the volume and the network, but outside the rotation", async () => {
    const script =
      "echo $PW $(cat /data/file) $A; nslookup -type=a tasks.s_web | grep -c '^Name'; exit 7";
    const child = run(script, "-e", "A=1");
    const [out, err] = await Promise.all([
      text(child.stdout),
      text(child.stderr),
      once(child, "exit"),
    ]);
    assert.deepEqual([out, child.exitCode], [`${third} kept 1\n1\n`, 7], err);
    assert.match(err, /shares volume s_data/);
    await noRunIsLeft();
  });

  it("passes piped data both ways", async () => {
    const sent = randomBytes(2_000_000);
    const child = run("cat");
    child.stdin.end(sent);
    assert.ok((await buffer(child.stdout)).equals(sent));
  });

  it("has a terminal, in which Ctrl-C ends the command", async () => {
    const child = run("tty; exec sleep 1000", "-t");
    assert.match(String((await once(child.stdout, "data"))[0]), /^\/dev\/pts/);
    child.stdin.write("\x03");
    assert.deepEqual(await once(child, "exit"), [130, null]);
  });

  it("passes SIGINT on without a terminal", async () => {
    const child = run("trap 'exit 3' INT; echo ready; while true; do sleep 0.2; done");
    await once(child.stdout, "data");
    child.kill("SIGINT");
    assert.deepEqual(await once(child, "exit"), [3, null]);
  });

  it("says why a command cannot run", async () => {
    const missing = await manager.skep("service", "run", "s_web", "nothing");
    assert.equal(missing.exitCode, 127, missing.stderr);
    assert.match(missing.stderr, /"nothing": executable file not found/);
    const twice = await manager.skep("service", "run", "s_web");
    assert.equal(twice.exitCode, 125);
    assert.match(twice.stderr, /could damage the data/);
    const unknown = await manager.skep("service", "run", "s_wbe", "true");
    assert.equal(unknown.exitCode, 125);
    assert.match(unknown.stderr, /service s_wbe not found/);
  });

  it("removes the task of a client that is killed", async () => {
    const child = run("echo ready; exec sleep 1000");
    await once(child.stdout, "data");
    child.kill("SIGKILL");
    await noRunIsLeft();
  });

  it("lists and cancels an attached command", async () => {
    const child = run("trap 'exit 3' INT; echo ready; while true; do sleep 0.2; done");
    await once(child.stdout, "data");
    const exited = once(child, "exit");
    const [name = ""] = (await skep(manager, "job", "ls", "-q", "s_web")).split("\n");
    assert.match(await skep(manager, "job", "cancel", name), /was stopped with exit code 3/);
    assert.deepEqual(await exited, [3, null]);
  });

  it("runs a detached command once, through restarts of the leader and of its daemon", async () => {
    const script =
      'echo "$A" >> /data/starts; echo begun; until [ -e /data/go ]; do sleep 0.2; done; cat /data/starts; exit 7';
    const name = await detach(script, "-e", "A={{.x}}");
    for (const daemon of [manager, worker]) {
      await daemon.stop("SIGKILL");
      await daemon.start();
    }
    const followed = manager.skep("job", "logs", "-f", "--raw", name);
    await until("an exec on the worker", 60_000, async () => {
      return (await manager.skep("service", "exec", "s_web", "touch", "/data/go")).exitCode === 0;
    });
    const { stdout, exitCode, stderr } = await followed;
    assert.deepEqual([stdout, exitCode], ["begun\n{{.x}}\n", 7], stderr);
    await noRunIsLeft();
    assert.equal(await skep(manager, "job", "logs", "--raw", name), stdout);
    assert.match(
      await skep(manager, "job", "ls"),
      new RegExp(`${name} +failed +7 .* service run -d`),
    );
  });

  it("reports a detached command that cannot start, and lets a drain wait for one that runs", async () => {
    const missing = await manager.skep("service", "run", "-d", "s_web", "nothing");
    assert.equal(missing.exitCode, 125, missing.stderr);
    assert.match(missing.stderr, /executable file not found/);
    const name = await detach("exec sleep 1000");
    const drained = await manager.skep("node", "drain", "--wait", "--timeout=1s", await workerId());
    assert.ok(drained.stderr.includes(`skep job cancel ${name}`), drained.stderr);
    assert.match(await skep(manager, "job", "cancel", name), /was stopped/);
    await skep(manager, "node", "update", "--availability=active", await workerId());
    assert.equal((await manager.skep("job", "logs", "-f", name)).exitCode, 137);
  });

  it("runs a job on request, follows its attempts, and stops it with its signal", async () => {
    const script =
      "trap 'echo bye; exit 5' TERM; echo try; [ -e /d/1 ] || { touch /d/1; exit 1; }; [ -e /d/2 ] || exec touch /d/2; sleep 1000 & wait";
    const flags =
      "-d --name=report --mode=replicated-job --schedule=@yearly --restart-delay=100ms --mount=src=marks,dst=/d --constraint=node.role==manager";
    await skep(
      manager,
      "service",
      "create",
      ...flags.split(" "),
      scriptImage.tag,
      "sh",
      "-c",
      script,
    );
    assert.match(await skep(manager, "job", "ls", "report"), /Next run of report: \d{4}-/);
    assert.match(await skep(manager, "service", "ls"), /NEXT RUN/);
    assert.match(await skep(manager, "job", "run", "report"), /^report-\w+\n(.*\| try\n){2}$/);
    const name = (await skep(manager, "job", "run", "-d", "report")).trim();
    const logs = () => skep(manager, "job", "logs", "--raw", name);
    await until("the run's first line", 30_000, async () => (await logs()) === "try\n");
    assert.match(await skep(manager, "job", "cancel", name), /was stopped with exit code 5/);
    assert.equal(await logs(), "try\nbye\n");
  });

  it("removes the task when the leader is killed", async () => {
    const child = run("echo ready; exec sleep 1000");
    await once(child.stdout, "data");
    const [exited, errors] = [once(child, "exit"), text(child.stderr)];
    await manager.stop("SIGKILL");
    assert.deepEqual(await exited, [255, null]);
    assert.match(await errors, /use "skep service run -d"/);
    await manager.start();
    await noRunIsLeft();
  });

  it("stops a detached command with its stack", async () => {
    await detach("exec sleep 1000");
    await skep(manager, "stack", "rm", "s");
    await noRunIsLeft();
  });
});
