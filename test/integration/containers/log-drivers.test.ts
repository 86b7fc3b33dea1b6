import assert from "node:assert/strict";
import { readdirSync, statSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { docker, getJson, TestCluster, tasksOf } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

const image = "skep-test:latest";
const timeoutMs = 30_000;
/** A syslog server that prints what it receives. Arguments: tcp, udp or unix, and a port or path. */
const serverProgram = `
import os, socket, sys
kind, place = sys.argv[1:]
family, address = (socket.AF_UNIX, place) if kind == "unix" else (socket.AF_INET, ("127.0.0.1", int(place)))
server = socket.socket(family, socket.SOCK_STREAM if kind == "tcp" else socket.SOCK_DGRAM)
server.bind(address)
if kind == "tcp": server.listen()
os.write(1, b"ready\\n")
while True:
    source = server.accept()[0] if kind == "tcp" else server
    while data := source.recv(65536): os.write(1, data)
`;

const numbers = (from: number, to: number): number[] =>
  Array.from({ length: to - from + 1 }, (_, index) => from + index);
/** Prints numbered lines of 60 characters. */
const print = (from: number, to: number): string => `printf '%060d\\n' $(seq ${from} ${to})`;

describe("log drivers", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  let daemon: TestDaemon;

  before(async () => {
    const daemonArgs = ["--log-opt", "max-size=20k", "--log-opt", "max-file=3"];
    cluster = await TestCluster.create({ managers: 1, images: [{}], daemonArgs });
    daemon = cluster.first;
  });
  after(() => cluster?.destroy());

  const run = (flags: string, script: string) =>
    docker(daemon, "run", "--network", "none", ...flags.split(" "), image, "sh", "-c", script);
  const logged = async (...args: string[]) =>
    (await docker(daemon, "logs", ...args)).trim().split("\n").map(Number);
  const inspect = (name: string) =>
    getJson<{ Id: string; HostConfig: { LogConfig: object } }>(daemon, `/containers/${name}/json`);

  async function serve(kind: string, place: string): Promise<() => string> {
    let text = "";
    const server = daemon.host.spawn("python3", ["-c", serverProgram, kind, place], {
      stdio: "pipe",
    });
    server.stdout?.on("data", (chunk) => {
      text += chunk;
    });
    await until("the syslog server", timeoutMs, () => text.startsWith("ready"));
    return () => text;
  }

  // Effect of container: LogConfig.Config
  it("keeps three files while a container runs, and reads across them", async () => {
    const id = (await run("-d --name steady", "sleep 1000")).trim();
    const path = join(daemon.host.stateDir, "d/containers/containers", id, "container.log");
    const write = (from: number, to: number) =>
      docker(daemon, "exec", id, "sh", "-c", `${print(from, to)} > /proc/1/fd/1`);
    // The last of 194 lines fills a file.
    for (const round of [0, 1, 2, 3]) {
      const { ino } = statSync(path);
      await write(194 * round + 1, 194 * round + 194);
      await until("a new file", timeoutMs, () => statSync(path).ino !== ino);
    }
    await write(777, 780);
    const numbered = () => readdirSync(dirname(path)).filter((name) => /log\.\d$/.test(name));
    await until("three files", timeoutMs, () =>
      /^[^,]*3,[^,]*4,[^,]*5$/.test(numbered().sort().join()),
    );
    await until("the last line", timeoutMs, async () => (await logged(id)).at(-1) === 780);
    const lines = await logged(id);
    assert.deepEqual(lines.slice(1), numbers(782 - lines.length, 780));
    assert.ok(lines.length > 380 && lines.length < 400, `${lines.length} lines`);
    assert.deepEqual(await logged("--tail", "250", id), numbers(531, 780));
  });

  it("keeps the end of a burst, and gives all of it to an attached client", async () => {
    assert.equal((await run("--name burst", print(1, 5000))).length, 5000 * 61);
    await until("the cut", timeoutMs, async () => (await logged("burst")).length < 800);
    assert.deepEqual((await logged("burst")).slice(-380), numbers(4621, 5000));
  });

  // Effect of dockerd: log-opt
  it("applies the daemon's options to tasks", async () => {
    const ContainerSpec = { Image: image, Args: ["sh", "-c", `${print(1, 300)}; sleep 1000`] };
    await daemon.api("POST", "/services/create", { Name: "talk", TaskTemplate: { ContainerSpec } });
    await cluster.converged("talk", 1);
    const { id } = must((await cluster.containersOf("talk"))[0], "the container");
    await until("all lines", timeoutMs, async () => (await logged(id)).length === 300);
    const Config = { "max-size": "20k", "max-file": "3" };
    assert.deepEqual((await inspect(id)).HostConfig.LogConfig, { Type: "json-file", Config });
  });

  // Effect of container: LogConfig.Type
  it("attaches to a container with the driver none, but shows no log", async () => {
    assert.equal(await run("--name mute --log-driver none", "echo hi"), "hi\n");
    assert.match((await daemon.docker("logs", "mute")).stderr, /does not support reading/);
  });

  it("shows no log of a service with the driver none", async () => {
    const ContainerSpec = { Image: image, Args: ["echo", "hi"] };
    const TaskTemplate = {
      ContainerSpec,
      LogDriver: { Name: "none" },
      RestartPolicy: { Condition: "none" },
    };
    await daemon.api("POST", "/services/create", { Name: "silent", TaskTemplate });
    await until("the task's end", timeoutMs, async () =>
      (await tasksOf(daemon, "silent")).some(({ Status }) => Status.State === "complete"),
    );
    assert.equal(await getJson(daemon, "/services/silent/logs?stdout=1"), "");
  });

  for (const kind of ["udp", "unix"]) {
    it(`sends the output of a removed container to syslog by ${kind}`, async () => {
      const path = join(daemon.host.stateDir, "syslog");
      const received = await serve(kind, kind === "unix" ? path : "514");
      const address = kind === "unix" ? `unixgram://${path}` : "udp://127.0.0.1";
      await run(
        `--rm --name ${kind} --log-driver syslog --log-opt tag={{.Name}} --log-opt syslog-address=${address}`,
        "echo bad >&2",
      );
      await until("the line", timeoutMs, () => received().includes("bad"));
      assert.match(received(), new RegExp(`^<27>.{15} ${kind}\\[\\d+\\]: bad$`, "m"));
    });
  }

  it("shows the tail of a log whose only line has no end", async () => {
    await run("--name endless", "printf a; printf b");
    assert.equal(await docker(daemon, "logs", "--tail", "1", "endless"), "ab");
  });

  it("joins the parts of a line for logs and syslog, also across restarts", async () => {
    const { stateDir } = daemon.host;
    const received = await serve("tcp", "602");
    const messages = (): string[] => received().match(/(?<=\]: ).*/g) ?? [];
    const flags = `-d --name parts -v ${stateDir}/parts:/s --log-driver syslog --log-opt syslog-address=tcp://127.0.0.1:602`;
    await run(
      flags,
      "printf a; sleep 0.2; echo x >&2; until test -e /s/go; do sleep 0.1; done; echo b; printf end",
    );
    await until("the other stream's line", timeoutMs, () => messages().length > 0);
    await daemon.stop();
    writeFileSync(join(stateDir, "parts/go"), "");
    await daemon.start();
    await until("the unfinished line", timeoutMs, () => messages().includes("end"));
    assert.match(await docker(daemon, "logs", "-t", "parts"), /^\S+Z ab\n\S+Z end$/);
    await docker(daemon, "start", "-a", "parts");
    await until("the second run", timeoutMs, () => messages().length >= 6);
    const sorted = messages().sort((a, b) => a.localeCompare(b));
    assert.deepEqual(sorted, ["ab", "ab", "end", "end", "x", "x"]);
  });

  it("sends syslog each line once, although first the server and then the daemon is down", async () => {
    const { stateDir } = daemon.host;
    const flags = `-d --name late -v ${stateDir}/signals:/s --log-driver syslog --log-opt syslog-address=tcp://127.0.0.1:601`;
    await run(flags, "seq 1 3; until test -e /s/go; do sleep 0.1; done; seq 4 6");
    const received = await serve("tcp", "601");
    await until("the first lines", timeoutMs, () => received().endsWith(": 3\n"));
    await daemon.stop();
    writeFileSync(join(stateDir, "signals/go"), "");
    await daemon.start();
    await until("the other lines", timeoutMs, () => received().endsWith(": 6\n"));
    assert.deepEqual(received().match(/\d$/gm)?.map(Number), numbers(1, 6));
    assert.deepEqual(await logged("late"), numbers(1, 6));
  });
});
