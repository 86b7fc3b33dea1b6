import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { appendFileSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { must } from "../src/base/assert.ts";
import { docker } from "../test/support/cluster/test-cluster.ts";
import { type DaemonKind, TestDaemon } from "../test/support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../test/support/cluster/test-hosts.ts";
import { buildTestImage } from "../test/support/images/test-image.ts";
import { until } from "../test/support/until.ts";
import { makeCluster } from "./client-script.ts";
import { memoryMegabytes } from "./memory.ts";
import { runBench } from "./run-bench.ts";

// Measures the CPU time that daemon and client need to print one task's log into a file.
// Usage: log-reading [--megabytes 10]... [--line-bytes 80]... [--flags=-t]... [--only skepd|dockerd] [--build FOLDER]

const { values: options } = parseArgs({
  options: {
    megabytes: { type: "string", multiple: true, default: ["10", "100"] },
    "line-bytes": { type: "string", multiple: true, default: ["80", "4000"] },
    flags: { type: "string", multiple: true, default: ["", "-t", "--tail=10000"] },
    only: { type: "string" },
    build: { type: "string" },
  },
});

/** Runs a shell command, and prints its CPU seconds and peak memory. Node cannot read those of a child. */
const timeProgram = `
import resource, subprocess, sys
subprocess.run(sys.argv[1], shell=True, check=True)
used = resource.getrusage(resource.RUSAGE_CHILDREN)
print(used.ru_utime + used.ru_stime, used.ru_maxrss)
`;

let network: TestNetwork | undefined;
await runBench(main, () => network?.destroy());

async function main(): Promise<void> {
  console.log("| daemon | MB | line | command | CPU | daemon's | client's | their peak memory |");
  console.log(`${"| --- ".repeat(8)}|`);
  for (const kind of ["skepd", "dockerd"] as const) {
    if ((options.only ?? kind) === kind) await run(kind);
  }
}

async function run(kind: DaemonKind): Promise<void> {
  network = await createHosts(1);
  const daemon = new TestDaemon(must(network.hosts[0], "a host"), kind);
  daemon.build = options.build ?? daemon.build;
  await daemon.start();
  await makeCluster(daemon, []);
  await daemon.api("POST", "/images/load", await buildTestImage());
  const flags =
    "--name=app_web --label=com.docker.stack.namespace=app --log-driver=json-file --log-opt=max-size=2g";
  const create = `service create -d --no-resolve-image ${flags} skep-test sleep 100000`;
  await docker(daemon, ...create.split(" "));
  const id = await until("the task", 60_000, async () => (await docker(daemon, "ps", "-q")).trim());
  const name = kind === "skepd" ? "container.log" : "*-json.log";
  const path = String(spawnSync("find", [daemon.host.stateDir, "-name", name]).stdout).trim();
  const commands = [`docker logs ${id}`, "docker service logs app_web"];
  if (kind === "skepd") commands.push("skep service logs app_web", "skep stack logs app");
  for (const megabytes of options.megabytes.map(Number)) {
    for (const lineBytes of options["line-bytes"].map(Number)) {
      const lines = fill(kind, path, megabytes, lineBytes);
      for (const command of commands.flatMap((all) => options.flags.map((f) => `${all} ${f}`))) {
        const count = Math.min(lines, Number(/--tail=(\d+)/.exec(command)?.[1] ?? lines));
        const figures = measure(daemon, command, count * lineBytes);
        const label = command.replace(/ (app\w*|[0-9a-f]{12}) /, " ").trim();
        console.log(`| ${[kind, megabytes, lineBytes, label, ...figures].join(" | ")} |`);
      }
    }
  }
  await network.destroy();
  network = undefined;
}

/** Writes the log in the daemon's format, each line with its own time. Returns the number of lines. */
function fill(kind: DaemonKind, path: string, megabytes: number, lineBytes: number): number {
  const count = Math.ceil((megabytes * 1e6) / lineBytes);
  const record = (n: number): string => {
    const second = new Date(1.7e12 + n).toISOString().slice(0, 19);
    const time = `${second}.${String(n % 1000).padStart(3, "0")}456789`;
    const text = `GET /api/orders/${n} 200 `.padEnd(lineBytes - 1, "x").slice(0, lineBytes - 1);
    return kind === "skepd"
      ? `${time}+00:00 stdout F ${text}\n`
      : `${JSON.stringify({ log: `${text}\n`, stream: "stdout", time: `${time}Z` })}\n`;
  };
  writeFileSync(path, "");
  for (let from = 0; from < count; from += 1000) {
    const length = Math.min(1000, count - from);
    appendFileSync(path, Array.from({ length }, (_, n) => record(from + n)).join(""));
  }
  return count;
}

function measure(daemon: TestDaemon, command: string, bytesMin: number): string[] {
  const output = join(daemon.host.stateDir, "output");
  const program = command.replace(/^skep/, `${process.execPath} ${daemon.build}/bin/skep`);
  const script = `${program.replace(/ (service |stack )?logs/, ` -H unix://${daemon.socket}$&`)} >${output}`;
  writeFileSync(`/proc/${daemon.pid}/clear_refs`, "5"); // Resets the peak.
  const before = cpuSeconds(daemon);
  const timing = spawnSync("python3", ["-c", timeProgram, script], { encoding: "utf8" });
  const own = cpuSeconds(daemon) - before;
  assert.equal(timing.status, 0, timing.stderr);
  assert.ok(statSync(output).size >= bytesMin, `${command} printed too little`);
  rmSync(output);
  const [client = 0, clientKilobytes = 0] = timing.stdout.split(" ").map(Number);
  const peaks = [memoryMegabytes(daemon.pid, "VmHWM"), clientKilobytes / 1024];
  const times = [own + client, own, client].map((seconds) => `${seconds.toFixed(2)} s`);
  return [...times, `${peaks.map((peak) => peak.toFixed()).join(" and ")} MB`];
}

function cpuSeconds({ pid }: TestDaemon): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(" ");
  return (Number(fields[13]) + Number(fields[14])) / 100;
}
