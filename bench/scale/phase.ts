import type { TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import { readText } from "../../test/support/cluster/test-hosts.ts";
import { type CpuTime, startCpuTimer } from "./cpu-time.ts";
import type { Swarm } from "./swarm.ts";

export const phaseHead = [
  "| phase | wall time | managers' CPU: skepd + programs | workers' CPU | failed requests | elections | registrations |",
  "| --- | --- | --- | --- | --- | --- | --- |",
].join("\n");

/** Runs `work` while the nodes in `asked` get requests, and prints its row, also if it fails. */
export async function runPhase<T>(
  swarm: Swarm,
  name: string,
  work: () => Promise<T>,
  asked: readonly TestDaemon[] = [],
): Promise<T> {
  const before = readLogs(swarm.managers);
  const load = asked.length === 0 ? undefined : swarm.startRequests(asked);
  const cpuOf = startCpuTimer(swarm.daemons);
  const startMs = performance.now();
  const [outcome] = await Promise.allSettled([work()]);
  const times = [
    `${seconds(performance.now() - startMs)} s`,
    formatCpu(cpuOf(swarm.managers)),
    formatCpu(cpuOf(swarm.workers)),
  ];
  const requests = await load?.stop();
  const after = readLogs(swarm.managers);
  const cells = [
    outcome.status === "fulfilled" ? name : `${name}, NOT FINISHED`,
    ...times,
    requests === undefined ? "" : `${requests.sent - requests.ok} of ${requests.sent}`,
    after.term - before.term,
    after.registrations - before.registrations,
  ];
  process.stdout.write(`| ${cells.join(" | ")} |\n`);
  for (const [reason, { times, firstS, lastS }] of Object.entries(requests?.failures ?? {})) {
    process.stderr.write(`  ${times} x ${reason}, sent from ${firstS} to ${lastS} s\n`);
  }
  if (outcome.status === "rejected") throw outcome.reason;
  return outcome.value;
}

// Every version logs these, and reading a log costs the daemons nothing. Each election raises Raft's term from 1.
function readLogs(managers: readonly TestDaemon[]): { term: number; registrations: number } {
  const text = managers.map(({ logFile }) => readText(logFile)).join("\n");
  const terms = Array.from(text.matchAll(/\bterm(?:":|=)(\d+)/g), ([, term]) => Number(term));
  return { term: Math.max(1, ...terms), registrations: text.split("node registered").length - 1 };
}

function formatCpu({ skepdMs, programsMs }: CpuTime): string {
  return `${seconds(skepdMs)} + ${seconds(programsMs)} s`;
}

// The two sources of CPU time differ in their resolution, so a difference can be slightly negative.
function seconds(ms: number): string {
  return (Math.max(0, ms) / 1000).toFixed(1);
}
