import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readlinkSync, statSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { type IncomingMessage, request } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text as readText } from "node:stream/consumers";
import type { CommandResult } from "../../../src/base/command.ts";
import { binaries, TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { dockerNote, hasDocker } from "../../support/programs/docker-on-path.ts";
import { until } from "../../support/until.ts";

const image = "skep-test";

describe(`standalone containers, by the docker CLI${dockerNote}`, function () {
  this.timeout(60_000);
  let network: TestNetwork;
  let daemon: TestDaemon;
  let folder: string;

  before(async function () {
    if (!hasDocker) this.skip();
    folder = await mkdtemp(join(tmpdir(), "skep-run-"));
    network = await createHosts(1);
    const [host] = network.hosts;
    assert.ok(host !== undefined);
    daemon = new TestDaemon(host);
    await daemon.start();
    const tar = join(folder, "image.tar");
    await writeFile(
      tar,
      await buildTestImage({ labels: { from: "image" }, env: ["PATH=/bin", "A=1"] }),
    );
    await run("load", "-i", tar);
  });

  after(async () => {
    await network?.destroy();
    if (folder !== undefined) await rm(folder, { recursive: true, force: true });
  });

  /** Runs a docker command and resolves with its output. Rejects if it fails. */
  async function run(...args: string[]): Promise<string> {
    const result = await daemon.docker(...args);
    assert.equal(result.exitCode, 0, `docker ${args.join(" ")}: ${result.stderr}${result.stdout}`);
    return result.stdout.trim();
  }

  const failing = (...args: string[]): Promise<CommandResult> => daemon.docker(...args);
  const statusOf = (name: string): Promise<string> =>
    run("inspect", "-f", "{{.State.Status}}", name);
  const names = async (...filters: string[]): Promise<string[]> => {
    const flags = filters.flatMap((filter) => ["--filter", filter]);
    const text = await run("ps", "-a", "--format", "{{.Names}}", ...flags);
    return text
      .split("\n")
      .filter((name) => name !== "")
      .sort();
  };

  async function post(path: string, body: object): Promise<{ status: number; text: string }> {
    const headers = { "content-type": "application/json" };
    const sent = request({
      socketPath: daemon.socket,
      method: "POST",
      path,
      headers,
      agent: false,
    });
    const [response] = (await once(sent.end(JSON.stringify(body)), "response")) as [
      IncomingMessage,
    ];
    return { status: response.statusCode ?? 0, text: await readText(response) };
  }

  /** Runs a docker command with input. */
  function typed(input: string, ...args: string[]): Promise<{ code: number | null; out: string }> {
    const child = spawn("docker", ["-H", `unix://${daemon.socket}`, ...args]);
    let out = "";
    child.stdout.on("data", (chunk: Buffer) => {
      out += chunk.toString();
    });
    child.stdin.end(input);
    return new Promise((resolve) => child.on("close", (code) => resolve({ code, out })));
  }

  // Effect of container: AttachStdout, AttachStderr, AutoRemove
  it("runs a command, and returns its output and exit code", async () => {
    const both = await failing("run", "--rm", image, "sh", "-c", "echo out; echo err >&2; exit 7");
    assert.deepEqual([both.exitCode, both.stdout, both.stderr], [7, "out\n", "err\n"]);
    const table: [string[], number, RegExp][] = [
      [["nosuch"], 127, /executable file not found/],
      [["/etc/passwd"], 126, /permission denied/],
    ];
    for (const [command, code, text] of table) {
      const result = await failing("run", "--rm", image, ...command);
      assert.equal(result.exitCode, code, result.stderr);
      assert.match(result.stderr, text);
    }
    const noImage = await failing("run", "--pull", "never", "nosuchimage");
    assert.equal(noImage.exitCode, 125);
    assert.match(noImage.stderr, /No such image: nosuchimage:latest/);
    assert.deepEqual(await names(), []);
  });

  // Effect of container: AttachStdin, OpenStdin, StdinOnce
  it("passes on input and its end, with and without a terminal", async () => {
    const piped = await typed("one\ntwo\n", "run", "--rm", "-i", image, "wc", "-l");
    assert.deepEqual(piped, { code: 0, out: "2\n" });
    const tty = await run("run", "--rm", "-t", image, "sh", "-c", "test -t 0 && test -t 1 && tty");
    assert.match(tty, /^\/dev\/pts\/0/);
  });

  it("uses the image's settings, and options that replace them", async () => {
    const flags = [
      "-e",
      "A=2",
      "-e",
      "B=3",
      "-w",
      "/tmp",
      "-u",
      "web",
      "-h",
      "box",
      "--label",
      "x=y",
    ];
    const more = [
      "--add-host",
      "db:10.1.2.3",
      "--dns",
      "10.9.9.9",
      "--tmpfs",
      "/t:size=1m",
      "--read-only",
    ];
    const limits = [
      "--memory",
      "32m",
      "--cpus",
      "0.5",
      "--pids-limit",
      "50",
      "--ulimit",
      "nofile=100:200",
    ];
    const script =
      "echo $A $B $(pwd) $(whoami) $(hostname); grep db /etc/hosts; grep nameserver /etc/resolv.conf; " +
      "grep ' /t ' /proc/mounts | cut -d' ' -f3; touch /x 2>/dev/null || echo readonly; ulimit -n; ulimit -Hn";
    const out = await run(
      "run",
      "--name",
      "full",
      ...flags,
      ...more,
      ...limits,
      image,
      "sh",
      "-c",
      script,
    );
    assert.deepEqual(out.split("\n"), [
      "2 3 /tmp web box",
      "10.1.2.3\tdb",
      "nameserver 10.9.9.9",
      "tmpfs",
      "readonly",
      "100",
      "200",
    ]);
    const format =
      "{{.Config.Labels.from}} {{.Config.Labels.x}} {{.HostConfig.Memory}} {{.HostConfig.NanoCpus}} {{.State.ExitCode}}";
    assert.equal(await run("inspect", "-f", format, "full"), "image y 33554432 500000000 0");
    await run("rm", "full");
  });

  // Effect of container: Devices[].{PathOnHost,PathInContainer}, PidMode, Privileged
  it("shares the host's devices, processes, memory and name, and gives all privileges", async () => {
    const out = (...args: string[]) => run("run", "--rm", ...args);
    assert.match(
      await out("--device", "/dev/loop0:/dev/mine:r", image, "ls", "-l", "/dev/mine"),
      /^br\S+ +1 root +\S+ +7, +0 .*\/dev\/mine$/,
    );
    const self = String(process.pid);
    assert.equal(await out("--pid", "host", image, "ls", "-d", `/proc/${self}`), `/proc/${self}`);
    assert.equal(
      await out("--uts", "host", "--ipc", "host", image, "readlink", "/proc/self/ns/ipc"),
      readlinkSync("/proc/self/ns/ipc"),
    );
    const caps = (text: string): bigint => BigInt(`0x${/CapEff:\s*(\w+)/.exec(text)?.[1] ?? 0}`);
    const plain = caps(await out(image, "cat", "/proc/self/status"));
    assert.ok(caps(await out("--privileged", image, "cat", "/proc/self/status")) > plain);
    assert.match(await out("--privileged", image, "ls", "/dev"), /loop0/);
  });

  it("refuses unsupported options by name", async () => {
    const table: [string[], RegExp][] = [
      [["--device", "/etc/passwd"], /"\/etc\/passwd": not a device node/],
      [["--pid", "container:x"], /--pid .*"container:x" is not supported/],
      [["--security-opt", "label=type:web_t"], /SELinux label/],
      [["--log-driver", "fluentd"], /log driver fluentd/],
      [["--memory", "1m"], /Minimum memory limit/],
      [["--network", "nosuch"], /network nosuch not found/],
      [["--restart", "always"], /[Cc]onflict|AutoRemove/],
      [["-v", "/:/"], /destination can't be '\/'/],
      [["--name", "-bad"], /Invalid container name/],
    ];
    for (const [flags, text] of table) {
      const result = await failing("run", "--rm", ...flags, image, "true");
      assert.equal(result.exitCode, 125, flags.join(" "));
      assert.match(result.stderr, text);
    }
    assert.deepEqual(await names(), []);
  });

  it("stops, starts, pauses, renames and removes", async () => {
    const id = await run(
      "run",
      "-d",
      "--name",
      "life",
      image,
      "sh",
      "-c",
      "echo up; trap 'exit 3' TERM; while :; do sleep 0.1; done",
    );
    await until("it is up", 5000, async () => (await run("logs", "life")) === "up");
    const taken = await failing("create", "--name", "life", image);
    assert.match(taken.stderr, new RegExp(`name "/life" is already in use by container "${id}"`));
    await run("pause", "life");
    assert.equal(await statusOf("life"), "paused");
    await run("unpause", "life");
    await run("stop", "life");
    assert.equal(
      await run("inspect", "-f", "{{.State.Status}} {{.State.ExitCode}}", "life"),
      "exited 3",
    );
    await run("start", "life");
    await until("it is up again", 5000, async () => (await run("logs", "life")) === "up\nup");
    await run("restart", "-t", "0", "life");
    assert.equal(await run("exec", "life", "sh", "-c", "echo in; exit 0"), "in");
    assert.equal((await failing("exec", "life", "sh", "-c", "exit 9")).exitCode, 9);
    await run("rename", "life", "afterlife");
    const running = await failing("rm", "afterlife");
    assert.match(running.stderr, /container is running: stop the container/);
    const waiting = run("wait", "afterlife");
    await run("kill", "afterlife");
    assert.equal(await waiting, "137");
    await run("rm", "afterlife");
    assert.deepEqual(await names(), []);
  });

  // Effect of container: RestartPolicy.{Name,MaximumRetryCount}
  it("restarts by policy, and reports events", async () => {
    const sinceMs = Date.now();
    await run(
      "run",
      "-d",
      "--name",
      "again",
      "--restart",
      "on-failure:2",
      image,
      "sh",
      "-c",
      "echo run; exit 4",
    );
    await until("it gave up", 10_000, async () => (await statusOf("again")) === "exited");
    await until("three runs", 10_000, async () => (await run("logs", "again")) === "run\nrun\nrun");
    assert.equal(await run("inspect", "-f", "{{.RestartCount}}", "again"), "2");
    await run("update", "--restart", "no", "again");
    await run("rm", "again");
    const range = ["--since", String(sinceMs / 1000), "--until", String(Date.now() / 1000)];
    const events = await run(
      "events",
      ...range,
      "--filter",
      "type=container",
      "--format",
      "{{.Action}}",
    );
    assert.deepEqual(events.split("\n"), [
      "create",
      "start",
      "die",
      "start",
      "die",
      "start",
      "die",
      "update",
      "destroy",
    ]);
  });

  // Effect of container: Aliases
  it("connects to networks, keeps volumes, and copies files", async () => {
    await run("network", "create", "net1");
    await run(
      "run",
      "-d",
      "--name",
      "server",
      "--network",
      "net1",
      "--network-alias",
      "srv",
      "-v",
      "vol1:/data",
      image,
      "sh",
      "-c",
      "echo kept > /data/f; exec httpd -f -p 80 -h /data",
    );
    const ask = (host: string): string =>
      `printf 'GET /f HTTP/1.0\\r\\n\\r\\n' | nc ${host} 80 | tail -n 1`;
    const script = `${ask("srv")}; ${ask("server")}`;
    const asked = await run("run", "--rm", "--network", "net1", image, "sh", "-c", script);
    assert.equal(asked, "kept\nkept");
    assert.equal(await run("run", "--rm", "-v", "vol1:/v:ro", image, "cat", "/v/f"), "kept");
    assert.equal(
      await run(
        "run",
        "--rm",
        "--network",
        "none",
        image,
        "sh",
        "-c",
        "ip -o a | grep -vc ' lo '; true",
      ),
      "0",
    );
    const shared = await run(
      "run",
      "--rm",
      "--network",
      "container:server",
      image,
      "sh",
      "-c",
      ask("127.0.0.1"),
    );
    assert.equal(shared, "kept");
    const file = join(folder, "in.txt");
    await writeFile(file, "copied\n");
    await run("cp", file, "server:/tmp/in.txt");
    assert.equal(await run("exec", "server", "cat", "/tmp/in.txt"), "copied");
    assert.match(await run("diff", "server"), /^A \/tmp\/in\.txt$/m);
    await run("stop", "-t", "0", "server");
    const archive = join(folder, "all.tar");
    await run("export", "-o", archive, "server");
    const exported = spawnSync("tar", ["tf", archive], { encoding: "utf8" }).stdout;
    assert.match(exported, /^tmp\/in\.txt$/m);
    assert.doesNotMatch(exported, /^(?:proc\/.|data\/f)/m);
    await run("cp", "server:/data/f", join(folder, "out.txt"));
    assert.equal(await readFile(join(folder, "out.txt"), "utf8"), "kept\n");
    await run("rm", "-v", "server");
    await run("run", "--rm", "-v", "/anonymous", image, "touch", "/anonymous/x");
    assert.equal(await run("volume", "ls", "-q"), "vol1");
  });

  it("copies the root folder, and the content of a folder", async () => {
    const script =
      "mkdir /d; touch /d/f; ln /d/f /d/g; ln -s ./f /d/link; touch /ready; exec sleep 600";
    await run("run", "-d", "--name", "whole", "--network", "none", image, "sh", "-c", script);
    await run("exec", "whole", "sh", "-c", "until test -e /ready; do sleep 0.1; done");
    const out = await mkdtemp(join(folder, "cp-"));
    await run("cp", "whole:/", join(out, "new"));
    await run("cp", "whole:/.", join(out, "dot"));
    await run("cp", "whole:/d/.", out);
    assert.deepEqual(readdirSync(out).sort(), ["dot", "f", "g", "link", "new"]);
    await run("cp", "whole:/", out);
    for (const root of [join(out, "new"), join(out, "dot"), out]) {
      assert.equal(statSync(join(root, "d/g")).nlink, 2);
      assert.equal(readlinkSync(join(root, "d/link")), "./f");
      assert.deepEqual(readdirSync(join(root, "proc")), []);
    }
    await run("rm", "-f", "whole");
  });

  it("takes new aliases for a network of a container that does not run", async () => {
    await run("network", "create", "net2");
    await run("create", "--name", "late", "--network", "net2", image, "sleep", "600");
    await run("network", "connect", "--alias", "other", "net2", "late");
    await run("start", "late");
    await run("exec", "late", "ping", "-c", "1", "other");
    assert.match((await failing("network", "connect", "net2", "late")).stderr, /already exists/);
    await run("rm", "-f", "late");
  });

  it("runs a command once that is started twice, and refuses only a detached start", async () => {
    await run("run", "-d", "--name", "twice", "--network", "none", image, "sleep", "600");
    const Cmd = ["sh", "-c", "echo ran >> /runs; exit 3"];
    const { Id } = JSON.parse((await post("/containers/twice/exec", { Cmd })).text);
    const both = await Promise.all([1, 2].map(() => post(`/exec/${Id}/start`, {})));
    assert.deepEqual(
      both.map(({ status }) => status),
      [200, 200],
    );
    assert.match(both.map(({ text }) => text).join(), /has been started already/);
    assert.equal((await post(`/exec/${Id}/start`, { Detach: true })).status, 409);
    assert.equal(await run("exec", "twice", "cat", "/runs"), "ran");
    await run("rm", "-f", "twice");
  });

  it("commits and updates a container that is just exiting", async () => {
    await run("create", "--name", "brief", "--network", "none", image, "sleep", "600");
    for (const path of ["/commit?container=brief", "/containers/brief/update"]) {
      await run("start", "brief");
      const pid = Number(await run("inspect", "-f", "{{.State.Pid}}", "brief"));
      // The daemon learns of the exit from conmon, which is held back.
      const conmon = Number(
        /^PPid:\s*(\d+)/m.exec(await readFile(`/proc/${pid}/status`, "utf8"))?.[1],
      );
      process.kill(conmon, "SIGSTOP");
      process.kill(pid, "SIGKILL");
      const { status, text } = await post(path, { CpuShares: 512 }).finally(() =>
        process.kill(conmon, "SIGCONT"),
      );
      assert.ok(status < 300, `${path}: ${text}`);
      await run("wait", "brief");
    }
    await run("rm", "brief");
    await run("image", "prune", "-f");
  });

  it("counts the files of containers, and no shared layer as freed", async () => {
    const script = "head -c 3000000 /dev/zero > /big";
    await run("run", "--name", "big", "--network", "none", image, "sh", "-c", script);
    await run("commit", "big");
    assert.match(await run("system", "df"), /^Containers .* 3(\.\d+)?MB /m);
    assert.match(await run("image", "prune", "-f"), /^Total reclaimed space: 3\.0\d*MB$/m);
    await run("rm", "big");
  });

  it("keeps containers when the daemon is killed, and applies restart policies", async () => {
    const sleeper = ["sh", "-c", "echo up; sleep 1000"];
    await run("run", "-d", "--name", "on", "--network", "net1", image, ...sleeper);
    await run("run", "-d", "--name", "always", "--restart", "always", image, ...sleeper);
    await run("run", "-d", "--name", "unless", "--restart", "unless-stopped", image, ...sleeper);
    await run("stop", "-t", "0", "always", "unless");
    await run("run", "-d", "--name", "gone", "--rm", image, ...sleeper);
    await run("create", "--name", "made", image, "echo", "made");
    const pid = Number(await run("inspect", "-f", "{{.State.Pid}}", "gone"));
    const onPid = await run("inspect", "-f", "{{.State.Pid}}", "on");
    await daemon.stop("SIGKILL");
    process.kill(pid, "SIGKILL");
    await daemon.start();
    await until("always runs again", 10_000, async () => (await statusOf("always")) === "running");
    assert.equal(await run("inspect", "-f", "{{.State.Pid}}", "on"), onPid);
    assert.deepEqual(await names("status=running"), ["always", "on"]);
    assert.deepEqual(await names("status=created"), ["made"]);
    assert.deepEqual(await names("status=exited"), ["unless"]);
    assert.deepEqual(await names("network=net1"), ["on"]);
    assert.equal(
      await run("run", "--rm", "--network", "net1", image, "nslookup", "-type=a", "on").then(
        (text) => /Name:\s+on/.test(text),
      ),
      true,
    );
    assert.equal(await run("start", "-a", "made"), "made");
    await run("rm", "-f", "on", "always");
    assert.match(await run("container", "prune", "-f"), /Deleted Containers:/);
    assert.deepEqual(await names(), []);
  });

  it("restarts containers that ended while the daemon was down", async function () {
    this.timeout(120_000);
    const all = Array.from({ length: 12 }, (_, at) => `back${at}`);
    const start = (name: string) =>
      run("run", "-d", "--name", name, "--restart", "always", image, "sleep", "1000");
    for (const name of all) await start(name);
    const pids = await run("inspect", "-f", "{{.State.Pid}}", ...all);
    await daemon.stop("SIGKILL");
    for (const pid of pids.split("\n")) process.kill(Number(pid), "SIGKILL");
    await daemon.start();
    await until("all run", 20_000, async () => (await names("status=running")).length === 12);
    const counts = await run("inspect", "-f", "{{.RestartCount}}", ...all);
    assert.deepEqual(counts.split("\n"), Array(12).fill("1"));
    for (const name of all) {
      assert.match(await run("exec", name, "ip", "addr", "show", "eth0"), /inet 172\./, name);
    }
    await run("rm", "-f", ...all);
  });

  it("continues to work when a second daemon is started by mistake, which is refused", async () => {
    await run("run", "-d", "--name", "held", image, "sleep", "1000");
    const { host } = daemon;
    const [data, exec] = [join(host.stateDir, "d"), join(host.stateDir, "x")];
    const cases = [
      { dataRoot: data, execRoot: exec },
      { dataRoot: data, execRoot: join(folder, "x") },
      { dataRoot: join(folder, "d"), execRoot: exec },
    ];
    for (const { dataRoot, execRoot } of cases) {
      const args = ["-H", `unix://${folder}/s`, "--data-root", dataRoot, "--exec-root", execRoot];
      await assert.rejects(
        host.exec([process.execPath, binaries.skepd, ...args]),
        /is in use by a running daemon; stop it/,
      );
    }
    assert.match(await run("exec", "held", "ip", "addr", "show", "eth0"), /inet 172\./);
    await run("rm", "-f", "held");
  });

  it("attaches to the output of a task", async () => {
    await run("swarm", "init", "--advertise-addr", daemon.host.ip);
    const script = "sleep 5; echo last";
    const flags = ["-d", "-q", "--no-resolve-image", "--restart-condition", "none"];
    await run("service", "create", ...flags, "--name", "t", image, "sh", "-c", script);
    const id = await until("the task's container", 20_000, async () => {
      return (
        (await run("ps", "-q", "--filter", "status=running", "--filter", "is-task=true")) ||
        undefined
      );
    });
    assert.equal(await run("attach", "--no-stdin", id), "last");
  });

  it("shows the settings and the health of a task's container, and its events", async () => {
    const flags = [
      "-d -q --no-resolve-image --restart-condition none --name shown --limit-memory 16m",
      "--sysctl net.core.somaxconn=77 --ulimit nofile=100:200 --host db:10.1.2.3 --dns-search a.test",
      "--health-cmd date --health-interval 1s",
    ].flatMap((line) => line.split(" "));
    const grow = "x=x; while true; do x=$x$x; done";
    const script = `until test -e /go; do sleep 0.1; done; ${grow}`;
    await run("service", "create", ...flags, image, "sh", "-c", script);
    const label = "label=com.docker.swarm.service.name=shown";
    const id = await until("a healthy task", 30_000, async () => {
      return (await run("ps", "-q", "--filter", label, "--filter", "health=healthy")) || undefined;
    });
    const [{ HostConfig, Config, State }] = JSON.parse(await run("inspect", id));
    const { Sysctls, Ulimits, Init, ExtraHosts, DnsSearch } = HostConfig;
    assert.deepEqual(
      { Sysctls, Ulimits, Init, ExtraHosts, DnsSearch },
      {
        Sysctls: { "net.core.somaxconn": "77" },
        Ulimits: [{ Name: "nofile", Soft: 100, Hard: 200 }],
        Init: false,
        ExtraHosts: ["db:10.1.2.3"],
        DnsSearch: ["a.test"],
      },
    );
    assert.deepEqual(Config.Healthcheck, { Test: ["CMD-SHELL", "date"], Interval: 1e9 });
    assert.match(State.Health.Log.at(-1).Output, /\d:\d\d/);
    await run("run", "-d", "--name", "hungry", "-m", "16m", image, "sleep", "600");
    for (const survivor of [id, "hungry"]) {
      await daemon.docker("exec", survivor, "sh", "-c", grow);
      const filters = ["--filter", `container=${survivor}`, "--filter", "event=oom"];
      const events = () => run("events", "--since", "1", "--until", "0s", ...filters);
      await until(`the event oom of ${survivor}`, 30_000, async () => (await events()) !== "", 500);
    }
    await run("rm", "-f", "hungry");
    await run("exec", "-d", id, "touch", "/go");
    await run("wait", id);
    await run("service", "rm", "shown");
    const actions = await until("the container's removal", 30_000, async () => {
      const range = ["--since", "1", "--until", "0s", "--filter", label];
      const lines = (await run("events", ...range, "--format", "{{.Action}}")).split("\n");
      return lines.includes("destroy")
        ? lines.filter((line) => !line.startsWith("exec_"))
        : undefined;
    });
    assert.deepEqual(actions, [
      "create",
      "start",
      "health_status: healthy",
      "oom",
      "oom",
      "die",
      "destroy",
    ]);
    await run("swarm", "leave", "--force");
  });
});
