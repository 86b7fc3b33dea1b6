import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { backupLabels } from "../../src/api/syntax/volume-labels.ts";
import { runCommand } from "../../src/base/command.ts";
import { errorMessage } from "../../src/base/errors.ts";
import { nodeIdOf } from "../../test/support/cluster/test-cluster.ts";
import { type BenchHosts, createVolume, secondsOf, withHosts } from "./hosts.ts";

// Moves and backs up a volume of many empty files, in folders of a thousand, and samples the memory of the programs that
// do it. The peer is a hundredth of the files. Argument: their number.

const filesMax = Number(process.argv[2] ?? 1_000_000);
const folderFiles = 1_000;
const programs = ["rsync", "restic"];

await withHosts(async (hosts) => {
  const { source, target, skep } = hosts;
  let folder = await createVolume(hosts);
  let made = 0;
  for (const [files, node] of [
    [filesMax / 100, target],
    [filesMax, source],
  ] as const) {
    for (; made < files; made += 1) {
      const parent = join(folder, String(Math.floor(made / folderFiles)));
      if (made % folderFiles === 0) mkdirSync(parent);
      writeFileSync(join(parent, String(made)), "");
    }
    const move = await sampled(hosts, async () =>
      skep("volume", "move", "data", await nodeIdOf(node)),
    );
    folder = join(node.host.stateDir, "d/volumes/data/_data");
    const count = ["-c", 'find "$0" -type f | wc -l', folder];
    const arrived = Number((await runCommand("sh", count, { timeoutMs: 600_000 })).stdout);
    if (arrived !== made) process.exitCode = 1;
    process.stdout.write(`move of ${made} files, ${arrived} arrived: ${move}\n`);
    process.stdout.write(`backup of ${made} files: ${await sampled(hosts, () => backUp(hosts))}\n`);
  }
});

// On a very busy machine so many files need more than the default pause. This takes the way out that the error names.
async function backUp({ skep }: BenchHosts): Promise<void> {
  try {
    process.stdout.write(await skep("volume", "backup", "data"));
  } catch (error) {
    const label = backupLabels.maxPause;
    if (!errorMessage(error).includes(label)) throw error;
    process.stdout.write(`with the default settings: ${errorMessage(error)}\n`);
    const mount = `--mount=src=data,dst=/data,volume-label=${label}=1h`;
    await skep("service", "create", "-d", "--replicas=0", "--no-resolve-image", mount, "none");
    process.stdout.write(await skep("volume", "backup", "data"));
  }
}

/** Runs `work`, and describes its time and the most memory that one process of each program had. */
async function sampled(
  { source, target }: BenchHosts,
  work: () => Promise<unknown>,
): Promise<string> {
  const peaks = new Map<string, number>();
  const timer = setInterval(() => {
    for (const pid of readdirSync("/proc").filter((name) => /^\d+$/.test(name))) {
      const status = statusOf(pid);
      const isDaemon = [source.pid, target.pid].includes(Number(pid));
      const name = isDaemon ? "skepd" : (/^Name:\s+(.*)/.exec(status)?.[1] ?? "");
      const megabytes = Number(/^VmRSS:\s+(\d+)/m.exec(status)?.[1] ?? 0) / 1000;
      if (isDaemon || programs.includes(name))
        peaks.set(name, Math.max(peaks.get(name) ?? 0, megabytes));
    }
  }, 200);
  const seconds = await secondsOf(work).finally(() => clearInterval(timer));
  const memory = [...peaks].map(([name, megabytes]) => `${name} ${megabytes.toFixed(0)} MB`);
  return `${seconds.toFixed(0)} s, ${memory.join(", ")}`;
}

function statusOf(pid: string): string {
  try {
    return readFileSync(`/proc/${pid}/status`, "utf8");
  } catch {
    return ""; // The process has ended.
  }
}
