import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { cpus, loadavg, release } from "node:os";
import { join, resolve } from "node:path";
import { parseArgs } from "node:util";
import { must } from "../src/base/assert.ts";
import { errorMessage } from "../src/base/errors.ts";
import type { TlsIdentity } from "../src/rpc/credentials.ts";
import { TestCa } from "../test/support/certificates/test-certificates.ts";
import {
  createHosts,
  type TestHost,
  type TestNetwork,
} from "../test/support/cluster/test-hosts.ts";
import { etcdVersion, installEtcd, type RunningGroup, startEtcd } from "./etcd.ts";
import { runLoad } from "./load.ts";
import { nodeFlags } from "./member-process.ts";
import type { LoadOptions, LoadResult } from "./raft-client.ts";
import { startGroup } from "./raft-group.ts";
import { rawGroupCommit } from "./raw-group-commit.ts";

// Compares the committed writes per second of Skep and etcd by the same client. --against names the `dist/bench` of
// another build of Skep to compare with instead.
//
// Usage: raft [--seconds N] [--rounds N] [--managers 1,3] [--clients 1,16,256] [--only skep|etcd]
//             [--against FOLDER] [--json FILE] [--profile FOLDER] [--node-flags FLAGS]

const { values: options } = parseArgs({
  options: {
    seconds: { type: "string", default: "2" },
    rounds: { type: "string", default: "5" },
    managers: { type: "string", default: "1,3" },
    clients: { type: "string", default: "1,16,256" },
    only: { type: "string" },
    against: { type: "string" },
    json: { type: "string" },
    profile: { type: "string" },
    "node-flags": { type: "string", default: "" },
  },
});
const warmUpMs = 6_000;
const numbers = (text: string): number[] => text.split(",").map(Number);
const durationMs = Number(options.seconds) * 1000;

type Side = "peer" | "skep";
const peerName = options.against === undefined ? "etcd" : "other build";
/** With the CPU time of all members, which is more reliable than the rate if other processes use the machine. */
type Result = LoadResult & { readonly cpuMsPerWrite: number };
interface Row {
  readonly managers: number;
  readonly clients: number;
  readonly raw: number;
  readonly peer: readonly Result[];
  readonly skep: readonly Result[];
}

let network: TestNetwork | undefined;
const ca = new TestCa("bench");
for (const signal of ["SIGINT", "SIGTERM"] as const) process.once(signal, () => void leave());
try {
  await main();
} catch (error) {
  process.stderr.write(`the bench failed: ${errorMessage(error)}\n`);
  process.exitCode = 1;
}

async function main(): Promise<void> {
  const needsEtcd = options.only !== "skep" && options.against === undefined;
  const missing = needsEtcd ? await installEtcd() : undefined;
  if (missing !== undefined) print(`etcd is skipped: ${missing}`);
  const sides: readonly Side[] = (["peer", "skep"] as const).filter((side) => {
    if (side === "peer" && missing !== undefined) return false;
    return options.only === undefined || (options.only === "skep") === (side === "skep");
  });
  const machine = `${cpus().length} cores, Linux ${release()}, Node ${process.version}`;
  print(`${machine}, ${await etcdVersion()}; load average before ${loadavg()[0]?.toFixed(1)}`);
  const raw = new Map<number, number>();
  for (const clients of numbers(options.clients)) {
    raw.set(clients, await rawGroupCommit(clients, 2_000));
  }
  const rows: Row[] = [];
  for (const managers of numbers(options.managers)) {
    const results = await measure(sides, managers);
    for (const clients of numbers(options.clients)) {
      const of = (side: Side): readonly Result[] => results.get(`${side} ${clients}`) ?? [];
      rows.push({
        managers,
        clients,
        raw: must(raw.get(clients), "the raw rate"),
        peer: of("peer"),
        skep: of("skep"),
      });
    }
  }
  print(`\n${new Date().toISOString()}\n\n${formatRows(rows)}`);
  if (options.json !== undefined) {
    const document = { date: new Date().toISOString(), machine, rows };
    writeFileSync(options.json, `${JSON.stringify(document, null, 2)}\n`);
  }
}

// Both groups run on the same hosts and are loaded alternately for short times, so that other work on the machine
// affects both. An idle group only sends heartbeats. The client has its own host.
async function measure(
  sides: readonly Side[],
  managers: number,
): Promise<ReadonlyMap<string, readonly Result[]>> {
  const results = new Map<string, Result[]>();
  const groups = new Map<Side, RunningGroup>();
  network = await createHosts(managers + 1);
  try {
    const hosts = network.hosts.slice(0, managers);
    for (const side of sides) groups.set(side, await start(side, hosts));
    const clientHost = must(network.hosts.at(-1), "the client's host");
    // Programs that have run for a while are what is compared, not their first seconds: V8 compiles what is called
    // often, by and by. So one client comes last: its few calls would take long for that.
    const fromMany = numbers(options.clients).sort((a, b) => b - a);
    for (const clients of fromMany) {
      for (const { leader } of groups.values()) await run(clientHost, leader, clients, warmUpMs);
      for (let round = 0; round < Number(options.rounds); round += 1) {
        for (const [side, { leader, pids }] of groups) {
          const cpuBefore = cpuMs(pids);
          const load = await run(clientHost, leader, clients);
          const result = { ...load, cpuMsPerWrite: (cpuMs(pids) - cpuBefore) / load.total };
          const name = side === "peer" ? peerName : side;
          print(`${managers} managers, ${clients} clients, ${name}: ${JSON.stringify(result)}`);
          const key = `${side} ${clients}`;
          results.set(key, [...(results.get(key) ?? []), result]);
        }
      }
    }
    return results;
  } finally {
    for (const group of groups.values()) await group.stop();
    await network.destroy();
    network = undefined;
  }
}

async function start(side: Side, hosts: readonly TestHost[]): Promise<RunningGroup> {
  const identities = hosts.map(({ ip }, at) =>
    ca.identity(`m${at + 1}`, "manager", undefined, [ip]),
  );
  const flags = nodeFlags(options["node-flags"], options.profile);
  if (side === "peer" && options.against === undefined) return await startEtcd(hosts, identities);
  const program =
    side === "peer"
      ? { program: resolve(options.against ?? "", "raft-member"), nodeFlags: flags, port: 2378 }
      : { program: "raft-member", nodeFlags: flags };
  return await startGroup(program, hosts, identities);
}

async function run(
  host: TestHost,
  address: string,
  clients: number,
  lastingMs = durationMs,
): Promise<LoadResult> {
  const identityFile = join(host.stateDir, "client.json");
  const identity: TlsIdentity = ca.identity("client", "manager");
  writeFileSync(identityFile, JSON.stringify(identity), { mode: 0o600 });
  const request: LoadOptions = {
    ...{ address, identityFile, clients },
    ...{ warmUpMs: 1_000, durationMs: lastingMs },
  };
  try {
    return await runLoad(host, request);
  } finally {
    rmSync(identityFile);
  }
}

/** The result with the median rate. */
function median(results: readonly Result[]): Result | undefined {
  const sorted = [...results].sort((a, b) => a.perSecond - b.perSecond);
  return sorted[Math.floor(sorted.length / 2)];
}

/**
 * The median ratio of two successive runs. Only successive runs are compared, because the speed of a machine changes.
 */
function ratioOf(skep: readonly Result[], peer: readonly Result[]): number | undefined {
  const ratios = skep
    .slice(0, peer.length)
    .map(({ perSecond }, at) => perSecond / must(peer[at], "its pair").perSecond)
    .sort((a, b) => a - b);
  return ratios[Math.floor(ratios.length / 2)];
}

// User and system time, from proc(5), which counts in units of 10 ms.
function cpuMs(pids: readonly number[]): number {
  let ticks = 0;
  for (const pid of pids) {
    const stat = readFileSync(`/proc/${pid}/stat`, "utf8");
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    ticks += Number(fields[11]) + Number(fields[12]);
  }
  return ticks * 10;
}

function formatRows(rows: readonly Row[]): string {
  const head = [
    ...["managers", "clients", `${peerName}, writes/s`, "p50, p99 ms", "CPU ms"],
    ...["Skep, writes/s", "p50, p99 ms", "CPU ms"],
    ...["ratio", "target", "met", "of the raw log"],
  ];
  const lines = rows.map(({ managers, clients, raw, peer: allOfPeer, skep: allOfSkep }) => {
    const [peer, skep] = [median(allOfPeer), median(allOfSkep)];
    const ratio = ratioOf(allOfSkep, allOfPeer);
    return [
      ...[String(managers), String(clients), ...cellsOf(peer), ...cellsOf(skep)],
      ratio === undefined ? "" : `${ratio.toFixed(2)} x`,
      ">= 1.0 x",
      ratio === undefined ? "" : ratio >= 1 ? "yes" : "NO",
      skep === undefined
        ? ""
        : `${((100 * skep.perSecond) / raw).toFixed(0)} % of ${raw.toFixed(0)}/s`,
    ];
  });
  const widths = head.map((title, column) =>
    Math.max(title.length, ...lines.map((line) => line[column]?.length ?? 0)),
  );
  const format = (cells: readonly string[]): string =>
    `| ${cells.map((cell, column) => cell.padEnd(widths[column] ?? 0)).join(" | ")} |`;
  const rule = format(widths.map((width) => "-".repeat(width)));
  return [format(head), rule, ...lines.map(format)].join("\n");
}

function cellsOf(result: Result | undefined): string[] {
  if (result === undefined) return ["not run", "", ""];
  const { perSecond, p50Ms, p99Ms, errors, cpuMsPerWrite } = result;
  const failed = errors === 0 ? "" : ` (${errors} failed)`;
  return [
    `${perSecond.toFixed(0)}${failed}`,
    `${p50Ms.toFixed(2)}, ${p99Ms.toFixed(2)}`,
    cpuMsPerWrite.toFixed(2),
  ];
}

function print(text: string): void {
  process.stdout.write(`${text}\n`);
}

async function leave(): Promise<never> {
  await network?.destroy();
  process.exit(130);
}
