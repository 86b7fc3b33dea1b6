import { loadavg } from "node:os";
import { parseArgs } from "node:util";
import { must } from "../../src/base/assert.ts";
import { buildxEnvironment, withoutBuildx } from "../../test/support/builds/buildx-docker.ts";
import { type DaemonKind, TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../test/support/cluster/test-hosts.ts";
import { ConsoleProcess } from "../../test/support/console/console-process.ts";
import { timed } from "../client-script.ts";
import { requirePeer } from "../install-peer.ts";
import { median, medianFigures } from "../median.ts";
import { runBench } from "../run-bench.ts";
import { startCpuTimer, totalMs } from "../scale/cpu-time.ts";
import { ConsoleClient } from "./console-client.ts";
import { amountsOf } from "./inputs.ts";
import { type Client, type Figures, formatRows, type Result, rankResults } from "./report.ts";
import { Subject } from "./subject.ts";
import { startUsageTimer, type Usage } from "./usage.ts";
import { type Work, works } from "./works.ts";

// Times the everyday commands beside Docker's. Usage: main [--scale 1]... [--rounds 3] [--only PATTERN]

const { values: options } = parseArgs({
  options: {
    scale: { type: "string", multiple: true, default: ["1", "10"] },
    rounds: { type: "string", default: "3" },
    only: { type: "string", default: "" },
  },
});

/** One client's way to do a work. */
interface Way {
  readonly client: Client;
  readonly subject: Subject;
  readonly run: () => Promise<Usage>;
}

let network: TestNetwork | undefined;
await runBench(main, () => network?.destroy());

async function main(): Promise<void> {
  const [rounds = 0, ...scales] = [options.rounds, ...options.scale].map(Number);
  if (![rounds, ...scales].every((value) => Number.isInteger(value) && value >= 1 && value <= 100))
    throw new Error("--rounds and --scale must be from 1 to 100");
  await requirePeer();
  const chosen = works.filter(({ name }) => new RegExp(options.only).test(name));
  const results: Result[] = [];
  for (const scale of scales) results.push(...(await measureAll(chosen, scale, rounds)));
  console.log(`\n${formatRows(rankResults(results))}`);
}

async function measureAll(chosen: Work[], scale: number, rounds: number): Promise<Result[]> {
  network = await createHosts(2);
  const [ours, peer] = [await setUp("skepd", 0, scale), await setUp("dockerd", 1, scale)];
  const server = new ConsoleProcess(["-H", `unix://${ours.daemon.socket}`]);
  const pages = await ConsoleClient.signIn(await server.newAddress());
  const nodeStart = await nodeStartOf(ours);
  console.log(
    `${JSON.stringify(amountsOf(scale))}; Node starts in ${nodeStart.wallMs.toFixed(0)} ms; load ${loadavg()[0]?.toFixed(1)}`,
  );
  const results: Result[] = [];
  for (const work of chosen) {
    const ways = waysOf(work, ours, peer, pages, server);
    const runs = new Map(ways.map((way) => [way, [] as Figures[]]));
    // The clients take turns, so that a changing load hits all.
    for (let round = 0; round < (work.isWait ? 1 : rounds); round += 1)
      for (const [way, figures] of runs) figures.push(await measure(work, way));
    for (const [{ client }, all] of runs) {
      const figures = must(medianFigures(all), "a run");
      if (client === "skep" && !work.isWait) {
        figures.wallMs -= nodeStart.wallMs;
        figures.cpuMs -= nodeStart.cpuMs;
      }
      const measure = work.isWait ? "cpuMs" : "wallMs";
      results.push({ work: work.name, client, scale, measure, figures });
      console.log(
        `${work.name}, ${client}: ${figures.wallMs.toFixed(0)} ms, ${figures.cpuMs.toFixed(0)} ms of CPU`,
      );
    }
  }
  await server.stop();
  await network.destroy();
  network = undefined;
  return results;
}

async function setUp(kind: DaemonKind, index: number, scale: number): Promise<Subject> {
  const daemon = new TestDaemon(must(network?.hosts[index], "a host"), kind);
  const environmentOf = await buildxEnvironment(2);
  if (environmentOf === undefined) throw new Error(withoutBuildx);
  const subject = new Subject(daemon, amountsOf(scale), environmentOf(daemon));
  await subject.setUp();
  return subject;
}

function waysOf(
  work: Work,
  ours: Subject,
  peer: Subject,
  pages: ConsoleClient,
  server: ConsoleProcess,
): Way[] {
  const command = (client: Client, subject: Subject, line: string | undefined): Way[] =>
    line === undefined ? [] : [{ client, subject, run: () => subject.shell(line) }];
  const request = async () => {
    const usage = startUsageTimer(must(server.pid, "the console's process"));
    await work.console?.(pages);
    return usage();
  };
  return [
    ...command("dockerd", peer, work.docker ?? work.peer),
    ...command("docker", ours, work.docker),
    ...command("skep", ours, work.skep),
    ...(work.console ? [{ client: "console" as const, subject: ours, run: request }] : []),
  ];
}

async function measure(work: Work, { subject, run }: Way): Promise<Figures> {
  const { daemon } = subject;
  subject.nextRun();
  await prepare(subject, work.before, work.replicas === undefined ? undefined : 1);
  const daemonUsage = startUsageTimer(must(daemon.pid, "the daemon's process"));
  const daemonCpu = startCpuTimer([daemon]);
  const startMs = performance.now();
  const client = await run();
  if (work.replicas !== undefined) await subject.untilReplicas(work.replicas);
  const wallMs = performance.now() - startMs;
  if (work.isDetached) await subject.comeToRest();
  const cpuMs = client.cpuMs + totalMs(daemonCpu([daemon]));
  const figures = { wallMs, cpuMs, clientMb: client.peakMb, daemonMb: daemonUsage().peakMb };
  await prepare(subject, work.after, work.replicas === undefined ? undefined : 0);
  return figures;
}

async function prepare(subject: Subject, line: string | undefined, replicas?: number) {
  if (line === undefined) return;
  await subject.shell(line);
  if (replicas !== undefined) await subject.untilReplicas(replicas);
  await subject.comeToRest();
}

async function nodeStartOf(subject: Subject): Promise<Pick<Figures, "wallMs" | "cpuMs">> {
  const [walls, cpus]: [number[], number[]] = [[], []];
  for (let round = 0; round < 11; round += 1)
    walls.push(
      1000 * (await timed(async () => cpus.push((await subject.shell("node -e 0")).cpuMs))),
    );
  return { wallMs: median(walls), cpuMs: median(cpus) };
}
