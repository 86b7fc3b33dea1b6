import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync, readlinkSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { must } from "../../../src/base/assert.ts";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { skep, type TaskContainer, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { tempFolder } from "../../support/folders.ts";
import { buildTestImage, packImage, packTar } from "../../support/images/test-image.ts";
import { until } from "../../support/until.ts";

const waitMs = 60_000;

// The task has one program, which reaps no orphans. Each case continues with what the one before has left.
describe("skep service debug, from a manager to a worker", function () {
  this.timeout(300_000);
  let cluster: TestCluster;
  let worker: TestDaemon;
  let folder: string;
  let task: TaskContainer;
  const run = (line: string) => skep(cluster.first, ...line.split(/\s+/));

  before(async () => {
    folder = tempFolder("debug");
    // Both nodes have a stand-in for the default image, so no registry is asked.
    cluster = await TestCluster.create({
      managers: 1,
      workers: 1,
      daemonArgs: ["--audit-log", join(folder, "audit")],
      images: [{ tag: "busybox:1.37" }],
    });
    worker = must(cluster.workers[0], "a worker");
    await cluster.heartbeatEvery("60s");
    const layer = await packTar([
      { name: "sleep", content: readFileSync("/bin/busybox"), mode: 0o755 },
    ]);
    await worker.api("POST", "/images/load", await packImage({ tag: "bare:1" }, [layer]));
    const tools = await buildTestImage({
      tag: "localhost/tools:1",
      files: { mark: "other tools" },
    });
    await cluster.first.api("POST", "/images/load", tools);
    await run("network create -d overlay back");
    await run(`service create -d --no-resolve-image --name web --constraint node.role==worker --network back
      --hostname inside --user 70 --read-only --cap-drop NET_RAW -e A=1 -e LD_PRELOAD=/x --stop-signal KILL
      --mount source=data,target=/data --mount type=tmpfs,target=/scratch bare:1 /sleep 1000`);
    await cluster.converged("web", 1, { timeoutMs: waitMs });
    task = must((await cluster.containersOf("web"))[0], "a task");
  });

  after(() => cluster?.destroy());

  function cli(line: string): [string, string[]] {
    const { build, socket } = cluster.first;
    return [
      join(build, "bin/skep"),
      ["-H", `unix://${socket}`, "service", "debug", ...line.split(" ")],
    ];
  }

  const debug = (line: string, input = "") =>
    tryCommand(...cli(line), { input, timeoutMs: 120_000 });

  /** The pids in the task's own /proc, which lists zombies too. */
  const processes = () =>
    readdirSync(`/proc/${task.pid}/root/proc`).filter((name) => /^\d+$/.test(name));

  /** Opens a shell that has a process in the background, and then runs `script`. */
  async function openShell(script = "sleep 900", flag = "-T") {
    const client = spawn(...cli(`${flag} web`));
    const exited = once(client, "exit");
    client.stdin.write(`(busybox setsid /bin/sleep 900 &); /bin/${script}\n`);
    await until("both programs", waitMs, async () => {
      const lines = processes().map((pid) =>
        readFile(`/proc/${task.pid}/root/proc/${pid}/cmdline`, "utf8").catch(() => ""),
      );
      return (
        (await Promise.all(lines)).filter((line) => /^\/bin\/(sleep|yes)/.test(line)).length === 2
      );
    });
    const pgrep = ["-P", String(worker.pid), "-f", "debug-container"];
    const supervisor = Number((await runCommand("pgrep", pgrep)).stdout);
    assert.ok(supervisor > 0);
    return { client, exited, supervisor };
  }

  async function assertNothingLeft(supervisor = 0): Promise<void> {
    const cgroups = ["pids", ""]
      .map((name) => join("/sys/fs/cgroup", name, worker.host.cgroup))
      .find(existsSync);
    const hasCgroup = () =>
      readdirSync(must(cgroups, "the daemon's cgroup")).some((name) => name.startsWith("debug-"));
    await until(
      "the end of the tools",
      waitMs,
      async () => !hasCgroup() && !existsSync(`/proc/${supervisor}/root`),
    );
    if (existsSync(`/proc/${task.pid}/root`)) assert.deepEqual(processes(), ["1"]);
    assert.doesNotMatch(
      readFileSync(`/proc/${worker.pid ?? "self"}/mounts`, "utf8"),
      /\/debug[ /]/,
    );
  }

  it("is what service exec points to when the image has no shell", async () => {
    const { stderr, exitCode } = await cluster.first.skep("service", "exec", "web", "sh");
    assert.match(stderr, /run `skep service debug web`/);
    assert.equal(exitCode, 127);
  });

  it("has the task's user, network, names, processes and files, and ends what it has started", async () => {
    const { stdout, stderr, exitCode } = await debug(
      "-e B=2 web",
      `echo $(id -u) $(hostname) $A $B $LD_PRELOAD $PWD $(cat /proc/1/comm); readlink /proc/self/ns/net
      nslookup -type=a web. | grep -c ^Name; echo hello >scratch/note; touch /tmp/own new
      sleep 900 & (busybox setsid sleep 900 &); exit 7`,
    );
    assert.equal(stderr, "touch: new: Read-only file system\n");
    assert.equal(
      stdout,
      `70 inside 1 2 /task sleep\n${readlinkSync(`/proc/${task.pid}/ns/net`)}\n1\n`,
    );
    assert.equal(exitCode, 7);
    assert.equal(readFileSync(`/proc/${task.pid}/root/scratch/note`, "utf8"), "hello\n");
    await assertNothingLeft();
  });

  it("takes an image from another node, and gives root only the task's privileges", async () => {
    const script =
      "cp /mark .; grep -E '^(CapBnd|Seccomp):' /proc/self/status; ls /task/proc /tmp | wc -w";
    const { stdout, stderr } = await debug(
      "-u root web.1 --image localhost/tools:1 -w /task/data sh -u",
      script,
    );
    const own = readFileSync(`/proc/${task.pid}/status`, "utf8").match(/^(CapBnd|Seccomp):.*\n/gm);
    assert.equal(stdout, `${own?.join("")}2\n`, stderr);
    assert.equal(readFileSync(`/proc/${task.pid}/root/data/mark`, "utf8"), "other tools");
    const audit = readFileSync(join(folder, "audit"), "utf8");
    assert.match(audit, /^(?=.*\/debug")(?=.*"uid=0")(?=.*"web").*"localhost\/tools:1"/m);
  });

  it("has a terminal, in which Ctrl-C ends only the present command", async () => {
    const { client, exited } = await openShell("sleep 900", "-t");
    client.stdin.write("\x03");
    await until("the prompt", waitMs, async () => processes().length === 5);
    client.stdin.write("tty; exit 3\n");
    assert.match(await text(client.stdout), /\/dev\/pts\/0/);
    assert.equal((await exited)[0], 3);
    await assertNothingLeft();
  });

  it("says why a command cannot run", async () => {
    for (const [line, code, want] of [
      ["web nothing", 127, /nothing: not found/],
      ["--image bare:1 web", 125, /has no \/bin\/sh/],
      ["--image Tools web", 125, /lower-case letters/],
      ["-u stranger web", 125, /user stranger is not/],
    ] as const) {
      const { stderr, exitCode } = await debug(line);
      assert.match(stderr, want);
      assert.equal(exitCode, code);
    }
  });

  it("works in a small task on the host's network whose program has changed its user", async () => {
    await run(`service create -d --no-resolve-image --name plain --network host --limit-memory 16M --stop-signal KILL
      busybox:1.37 busybox start-stop-daemon -S -c web -x /bin/sleep -p /none -- 1000`);
    await cluster.converged("plain", 1, { timeoutMs: waitMs });
    const { stdout, stderr } = await debug("plain", "touch new; stat -c %U /task/new /proc/1");
    assert.equal(stdout, "root\nweb\n", stderr);
  });

  it("passes an interrupt on", async () => {
    const { client, exited, supervisor } = await openShell();
    client.kill("SIGINT");
    assert.equal((await exited)[0], 130);
    await assertNothingLeft(supervisor);
  });

  it("leaves nothing when the client is killed", async () => {
    const { client, supervisor } = await openShell();
    client.kill("SIGKILL");
    await assertNothingLeft(supervisor);
  });

  async function startWorker(): Promise<void> {
    await worker.start();
    await until(
      "its session",
      2 * waitMs,
      async () =>
        (await cluster.first.skep("service", "exec", "web", "/sleep", "0")).exitCode === 0,
    );
  }

  it("leaves nothing when the daemon is killed", async () => {
    const { exited, supervisor } = await openShell("sleep 900", "-t");
    await worker.stop("SIGKILL");
    await assertNothingLeft(supervisor);
    assert.equal((await exited)[0], 255);
    await startWorker();
  });

  it("is removed by the next daemon if its supervisor is killed too", async () => {
    const { supervisor } = await openShell();
    worker.signal("SIGSTOP");
    process.kill(supervisor, "SIGKILL");
    await worker.stop("SIGKILL");
    await startWorker();
    await assertNothingLeft();
  });

  it("ends with the task, which does not wait for a client that reads nothing", async () => {
    const { client, exited, supervisor } = await openShell("yes");
    await run("service update -d --force web");
    await until("the next task", waitMs, async () => {
      const running = await cluster.containersOf("web");
      return running.length === 1 && running[0]?.id !== task.id;
    });
    client.stdout.resume();
    assert.equal(await text(client.stderr), "The task has ended.\n");
    assert.equal((await exited)[0], 137);
    await assertNothingLeft(supervisor);
  });
});
