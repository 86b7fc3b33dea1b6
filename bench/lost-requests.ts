import { cpus, loadavg, release } from "node:os";
import { parseArgs } from "node:util";
import { errorMessage } from "../src/base/errors.ts";
import { TestCluster } from "../test/support/cluster/test-cluster.ts";
import type { TestDaemon } from "../test/support/cluster/test-daemon.ts";
import { LoadedStack, loadedCluster, ways } from "../test/support/projects/loaded-stack.ts";
import { pause } from "../test/support/raft/consensus-scenario.ts";
import type { LoadResult } from "../test/support/routes/request-load.ts";

// Counts the requests that are lost, of 500 a second, while a stack and its cluster change.
// Usage: lost-requests [--seconds 60] [--only TEXT]

const cutMs = 8_000;
const { values: options } = parseArgs({
  options: { seconds: { type: "string", default: "60" }, only: { type: "string", default: "" } },
});
let cluster: TestCluster | undefined;
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.once(
    signal,
    () => void Promise.resolve(cluster?.destroy()).finally(() => process.exit(1)),
  );
}
try {
  const seconds = Number(options.seconds);
  if (!(seconds > 0 && seconds <= 240)) throw new Error("--seconds must be between 1 and 240");
  print(`${cpus().length} cores, Linux ${release()}, load average ${loadavg()[0]?.toFixed(1)}`);
  cluster = await TestCluster.create(loadedCluster);
  await measure(cluster, seconds);
} catch (error) {
  process.stderr.write(`the bench failed: ${errorMessage(error)}\n`);
  process.exitCode = 1;
} finally {
  await cluster?.destroy();
}

async function measure(of: TestCluster, seconds: number): Promise<void> {
  const stack = new LoadedStack(of);
  const restart = (entry: TestDaemon) =>
    stack.underLoad({ seconds, entry }, () => stack.restart(entry));
  const cut = ({ host }: TestDaemon) =>
    stack.underLoad({ seconds, by: ["VIP", "published port"] }, async () => {
      await host.partition();
      await pause(cutMs);
      await host.heal();
      await pause(cutMs);
    });
  await stack.deploy();
  await pause(1_000); // The nodes learn of the last task.
  print(
    "| event | sent | lost | requests waited a second or more, for |\n| --- | --- | --- | --- |",
  );
  await row("link of a node cut for 8 s", async () => cut(await stack.follower()));
  await row("link of the leader cut for 8 s", async () => cut(await of.leader()));
  for (const way of ways) {
    await row(`update, by ${way}`, () =>
      stack.underLoad({ seconds, by: [way] }, () => stack.deploy()),
    );
  }
  await row("daemon restart", async () => restart(await stack.follower()));
  await row("daemon restart on the client's node", () => restart(stack.worker));
  await row("leader change", async () => restart(await of.leader()));
  await row("drain", () => stack.underLoad({ seconds }, () => stack.drain()));
  await row("scale down", () => stack.underLoad({ seconds }, () => stack.scale(1)));
}

async function row(event: string, run: () => Promise<LoadResult>): Promise<void> {
  if (!event.includes(options.only)) return;
  const { sent, ok, failures, retried } = await run();
  const span = retried === undefined ? 0 : retried.lastS - retried.firstS;
  print(`| ${event} | ${sent} | ${sent - ok} | ${span.toFixed(1)} s |`);
  if (ok < sent) process.stderr.write(`${JSON.stringify(failures)}\n`);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
