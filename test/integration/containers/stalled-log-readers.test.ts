import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { globSync, statSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { docker, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../../support/cluster/test-daemon.ts";
import { deletedBytes } from "../../support/open-files.ts";
import { until } from "../../support/until.ts";

const timeoutMs = 90_000;
const lineBytes = 1000;
const gap = /skep: \S+ of this log are missing here/;
/** For each "FROM TO" that it is sent, the task prints these numbered lines. */
const program = `mkfifo /in; echo ready; while read range </in; do for n in $(seq $range); do printf '%0${lineBytes - 1}d\\n' $n; done; done`;

interface Reader {
  readonly name: string;
  readonly child: ChildProcess;
  text: string;
}

describe("readers of a log that is rotated", function () {
  this.timeout(300_000);
  const readers: Reader[] = [];
  let cluster: TestCluster;
  let daemon: TestDaemon;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, images: [{}] });
    daemon = cluster.first;
  });
  afterEach(async () => {
    for (const { child } of readers.splice(0)) {
      if (child.kill("SIGKILL")) await once(child, "exit");
    }
  });
  after(() => cluster?.destroy());

  function follow(command: string, target: string): Reader {
    const [client, ...words] = command.split(" ");
    const start = client === "skep" ? [process.execPath, binaries.skep] : ["docker"];
    const args = [...start, "-H", `unix://${daemon.socket}`, ...words, "-f", target];
    const child = spawn("sh", ["-c", 'exec "$@" 2>&1', "sh", ...args], { stdio: "pipe" });
    const reader = { name: command, child, text: "" };
    child.stdout.setEncoding("latin1").on("data", (chunk: string) => {
      reader.text += chunk.replaceAll(/0{900,}/g, "0");
    });
    readers.push(reader);
    return reader;
  }
  const numbersOf = ({ text }: Reader) => (text.match(/(?<=^|\s)0\d+$/gm) ?? []).map(Number);

  for (const files of [1, 3]) {
    it(`with max-file=${files}, take no space if they stall, and lose nothing if they keep up`, async () => {
      const [stack, service] = [`app${files}`, `app${files}_web`];
      const flags = `--name=${service} --label=com.docker.stack.namespace=${stack} --log-opt=max-size=2m --log-opt=max-file=${files}`;
      await skep(
        daemon,
        "service",
        "create",
        "-d",
        ...flags.split(" "),
        "skep-test",
        "sh",
        "-c",
        program,
      );
      await cluster.converged(service, 1);
      const id = (await docker(daemon, "ps", "-q", `--filter=name=${service}`)).trim();
      const stalled = [
        follow("docker logs", id),
        follow("docker service logs", service),
        follow("skep service logs", service),
        follow("skep stack logs", stack),
        follow("skep stack logs --grep ready|0", stack),
      ];
      const quick = follow("docker service logs", service);
      await until("the readers", timeoutMs, () => readers.every(({ text }) => /ready/.test(text)));
      for (const { child } of stalled) child.stdout?.pause();

      // The sockets and queues on the way hold some megabytes, so the task prints many more. A step is
      // smaller than a file, so that a busy machine cannot keep the daemon from opening one.
      const [step, total] = [1_500, 30_000];
      for (let last = step; last <= total; last += step) {
        await docker(daemon, "exec", id, "sh", "-c", `echo ${last - step + 1} ${last} >/in`);
        await until(`line ${last}`, timeoutMs, () => numbersOf(quick).at(-1) === last);
      }
      assert.deepEqual(
        numbersOf(quick),
        Array.from({ length: total }, (_, index) => index + 1),
      );
      assert.doesNotMatch(quick.text, gap);

      const { stateDir } = daemon.host;
      const pid = must(daemon.pid, "the daemon");
      await until("no deleted file", timeoutMs, () => deletedBytes(pid, stateDir) === 0);
      await until("a log within its limit", timeoutMs, () => {
        const paths = globSync(join(stateDir, `**/${id}*/container.log*`));
        const stats = paths.flatMap((path) => statSync(path, { throwIfNoEntry: false }) ?? []);
        const sizes = [...new Map(stats.map(({ ino, size }) => [ino, size])).values()];
        const bytes = sizes.reduce((sum, size) => sum + size, 0);
        return bytes > 0 && bytes <= (files + 1) * 2 * 2 ** 20;
      });

      for (const reader of stalled) {
        reader.child.stdout?.resume();
        await until(
          `the end of ${reader.name}`,
          timeoutMs,
          () => numbersOf(reader).at(-1) === total,
        );
        // Between two notices, no line is missing or repeated. A gap may cut the lines next to it.
        const parts = reader.text.split(gap).map((text) => numbersOf({ ...reader, text }));
        assert.ok(parts.length > 1, `${reader.name} was not told of the gap`);
        for (const numbers of parts.map((all) => all.slice(1, -1)))
          assert.deepEqual(
            numbers.flatMap((n, at) =>
              at === 0 || numbers[at - 1] === n - 1
                ? []
                : `${reader.name}: ${numbers[at - 1]}, ${n}`,
            ),
            [],
          );
      }
    });
  }

  // conmon replaces the file by itself after 26 MiB, which here is soon after a rotation.
  it("find no gap in the middle of the log after a burst", async () => {
    const script = "for i in $(seq 0 139); do seq $((i*4000+1)) $((i*4000+4000)); sleep .05; done";
    const flags = ["--name=burst", "--log-opt=max-size=1m", "--log-opt=max-file=10"];
    await docker(daemon, "run", "-d", ...flags, "skep-test", "sh", "-c", script);
    await docker(daemon, "wait", "burst");
    // The first line may be the rest of one that was cut.
    const [, ...numbers] = (await docker(daemon, "logs", "burst")).trim().split("\n").map(Number);
    assert.ok(numbers.length > 100_000, `only ${numbers.length} lines are left`);
    assert.deepEqual(
      numbers.filter((number, at) => number + 1 !== (numbers[at + 1] ?? 560_001)),
      [],
    );
  });
});
