import { truncateSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { runCommand } from "../../src/base/command.ts";
import { TestCluster } from "../../test/support/cluster/test-cluster.ts";
import { binaries } from "../../test/support/cluster/test-daemon.ts";
import { memoryMegabytes } from "../memory.ts";
import { writeProject } from "./projects.ts";

// Builds from a context of 10 GB, or as many as the argument says, and prints the daemon's peak memory.

const gigabytes = Number(process.argv[2] ?? 10);
const cluster = await TestCluster.create({ managers: 0, spares: 1 });
try {
  const { host, socket, pid } = must(cluster.spares[0], "the daemon");
  const peakMegabytes = (): number => Math.round(memoryMegabytes(pid, "VmHWM"));
  // A client sends only the files that a step reads.
  await writeProject({ dockerfile: "FROM scratch\nCOPY large /" }, host.stateDir);
  const context = join(host.stateDir, "context");
  writeFileSync(join(context, "large"), "");
  truncateSync(join(context, "large"), gigabytes * 1e9);
  const before = peakMegabytes();
  const args = ["-H", `unix://${socket}`, "build", context];
  await runCommand(binaries.skep, args, { timeoutMs: 1_800_000 });
  console.log(`a context of ${gigabytes} GB: at most ${peakMegabytes()} MB, ${before} MB before`);
} finally {
  await cluster.destroy();
}
