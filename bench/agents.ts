import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { cpus, loadavg, release } from "node:os";
import { setTimeout as pause } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import { parseArgs } from "node:util";
import { must } from "../src/base/assert.ts";
import { nodesOf, skep, tasksOf } from "../test/support/cluster/test-cluster.ts";
import { TestDaemon } from "../test/support/cluster/test-daemon.ts";
import {
  createHosts,
  type TestHost,
  type TestNetwork,
} from "../test/support/cluster/test-hosts.ts";
import { until } from "../test/support/until.ts";
import { Crowd } from "./agents-crowd.ts";
import { type Cost, type Figures, formatCosts, formatTargets } from "./agents-tables.ts";
import { programPath } from "./member-process.ts";
import { memoryMegabytes } from "./memory.ts";
import { runBench } from "./run-bench.ts";

// Measures a manager with many agents, each with its own certificate, connection and session. The agents join and stay
// idle. Then a service is created and updated on them, a tenth of them vanishes, and the manager is killed and
// restarted. With --short, there is no update and no agent vanishes.
// Usage: agents [--agents 1000,2000] [--short] [--rest SECONDS] [--json FILE] [--profile FOLDER]

const { values: options } = parseArgs({
  options: {
    agents: { type: "string", default: "1000,2000" },
    short: { type: "boolean", default: false },
    rest: { type: "string", default: "10" },
    json: { type: "string" },
    profile: { type: "string" },
  },
});
const minuteMs = 60_000;
/** So many agents of each process join between two lines of output. */
const joinStep = 100;
const clockTicksPerSecond = 100;

let network: TestNetwork | undefined;
await runBench(main, () => network?.destroy());

async function main(): Promise<void> {
  const machine = `${cpus().length} cores, Linux ${release()}, Node ${process.version}`;
  print(`${machine}; load average before ${loadavg()[0]?.toFixed(1)}`);
  const all: Figures[] = [];
  for (const count of options.agents.split(",").map(Number)) {
    network = await createHosts(2);
    try {
      const [managerHost, agentHost] = network.hosts;
      const figures = await measure(
        must(managerHost, "the manager's host"),
        must(agentHost, "the agents' host"),
        count,
      );
      all.push(figures);
      print(JSON.stringify(figures));
    } finally {
      await network.destroy();
      network = undefined;
    }
  }
  process.stdout.write(`\n${formatTargets(all)}\n\n${formatCosts(all)}\n`);
  if (options.json !== undefined) {
    writeFileSync(options.json, `${JSON.stringify({ machine, figures: all }, null, 2)}\n`);
  }
}

async function measure(
  managerHost: TestHost,
  agentHost: TestHost,
  count: number,
): Promise<Figures> {
  const manager = new TestDaemon(managerHost);
  await startManager(manager);
  await skep(manager, "swarm", "init", "--advertise-addr", managerHost.ip);
  const token = (await skep(manager, "swarm", "join-token", "-q", "worker")).trim();
  const crowd = new Crowd(agentHost, `${managerHost.ip}:2377`, token, count);
  const part = async (what: string, work: () => Promise<void>): Promise<Cost> => {
    const cost = await costOf(manager, crowd, work);
    const [seconds, cpu] = [cost.seconds.toFixed(1), cost.managerCpu.toFixed(1)];
    await endPart(manager, `${what}: ${seconds} s, ${cpu} s of the manager's CPU time`);
    return cost;
  };
  const service = (...args: string[]) => skep(manager, "service", ...args);
  const quick = ["--no-resolve-image", "--detach"];
  const tasks = 2 * count;
  const gone = options.short ? 0 : Math.round(count / 10 / crowd.size) * crowd.size;

  const join = await part(`${count} agents joined`, async () => {
    // The steps show how many agents a machine holds that is too small for all.
    for (let left = count / crowd.size; left > 0; left -= joinStep) {
      const { agents, sessions } = await crowd.ask(() => ({
        kind: "join",
        count: Math.min(left, joinStep),
      }));
      const cpu = cpuSeconds(manager.pid).toFixed(0);
      print(
        `${agents} agents, ${sessions - agents} sessions lost, ${downCount(manager)} down, ${cpu} s of the manager's CPU time`,
      );
    }
    await allReady(manager, count + 1);
  });
  await pause(5_000);
  const rest = await part("at rest", () => pause(Number(options.rest) * 1_000));
  const create = await part(`${tasks} tasks run`, async () => {
    const spread = ["--replicas", `${tasks}`, "--constraint", "node.role==worker"];
    await service("create", "--name", "web", ...spread, ...quick, "web:1");
    await running(manager, tasks, "web:1");
  });
  let update: Cost | undefined;
  let vanish: Cost | undefined;
  if (!options.short) {
    update = await part("updated", async () => {
      const parallel = ["--update-parallelism", "0", "--update-monitor", "0s"];
      await service("update", "--image", "web:2", ...parallel, ...quick, "web");
      await running(manager, tasks, "web:2");
    });
    vanish = await part(`${gone} vanished agents' tasks run elsewhere`, async () => {
      const wanted = downCount(manager) + gone;
      await crowd.ask(() => ({ kind: "vanish", count: gone / crowd.size }));
      await until("the vanished are down", 2 * minuteMs, () => downCount(manager) >= wanted, 250);
      // The host of a simulated agent still answers, so its tasks are listed as running until they are replaced.
      const down = (await nodesOf(manager)).filter(({ Status }) => Status.State === "down");
      await running(manager, tasks, "web:2", new Set(down.map(({ ID }) => ID)));
    });
  }

  const { agents, sessions } = await crowd.ask(() => ({ kind: "report" }));
  const megabytes = memoryMegabytes(manager.pid, "VmRSS");
  const peakMegabytes = memoryMegabytes(manager.pid, "VmHWM");
  const back = await part("all agents are back", async () => {
    await manager.stop("SIGKILL");
    await manager.start();
    const isDone = async () =>
      (await crowd.ask(() => ({ kind: "report" }))).connected === count - gone;
    await until("every agent has a session", 5 * minuteMs, isDone, 250);
    await allReady(manager, count + 1 - gone);
  });
  const wronglyDown = downCount(manager) - gone;
  crowd.stop();
  await manager.stop();
  return {
    agents: count,
    join,
    rest,
    create,
    update,
    vanish,
    back,
    wronglyDown,
    lostSessions: sessions - agents,
    megabytes,
    peakMegabytes,
  };
}

async function costOf(manager: TestDaemon, crowd: Crowd, work: () => Promise<void>): Promise<Cost> {
  const agentsCpu = () => crowd.pids.reduce((sum, pid) => sum + cpuSeconds(pid), 0);
  const { pid } = manager;
  const [startMs, managerFrom, agentsFrom] = [performance.now(), cpuSeconds(pid), agentsCpu()];
  await work();
  return {
    seconds: (performance.now() - startMs) / 1_000,
    // A restarted manager counts from its start.
    managerCpu: cpuSeconds(manager.pid) - (manager.pid === pid ? managerFrom : 0),
    agentsCpu: agentsCpu() - agentsFrom,
  };
}

async function startManager(manager: TestDaemon): Promise<void> {
  const { profile } = options;
  if (profile !== undefined) {
    mkdirSync(profile, { recursive: true });
    process.env["SKEP_CPU_PROBE"] = profile;
    process.env["NODE_OPTIONS"] = `--import ${pathToFileURL(programPath("cpu-probe")).href}`;
  }
  await manager.start();
  delete process.env["NODE_OPTIONS"];
}

/** Ends a part of the run. With --profile, its CPU profile is written. */
async function endPart(manager: TestDaemon, text: string): Promise<void> {
  print(text);
  if (options.profile === undefined) return;
  manager.signal("SIGUSR2");
  await pause(1_000);
}

async function allReady(manager: TestDaemon, count: number): Promise<void> {
  await until(
    `${count} nodes ready`,
    10 * minuteMs,
    async () => {
      const nodes = await nodesOf(manager).catch(() => []);
      return nodes.filter(({ Status }) => Status.State === "ready").length === count;
    },
    1_000,
  );
}

async function running(
  manager: TestDaemon,
  count: number,
  image: string,
  lostNodeIds: ReadonlySet<string> = new Set(),
): Promise<void> {
  await until(
    `${count} tasks of ${image}`,
    5 * minuteMs,
    async () => {
      const tasks = await tasksOf(manager, "web");
      const up = tasks.filter(
        ({ DesiredState, NodeID = "", Status, Spec }) =>
          !lostNodeIds.has(NodeID) &&
          DesiredState === "running" &&
          Status.State === "running" &&
          Spec.ContainerSpec?.Image === image,
      );
      return up.length === count;
    },
    1_000, // Each listing causes work for the manager.
  );
}

/** Number of nodes that the manager has declared down, according to its log. */
function downCount({ logFile }: TestDaemon): number {
  return readFileSync(logFile, "utf8").split('"node is down"').length - 1;
}

function cpuSeconds(pid: number | undefined): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8")
    .replace(/^.*\) /s, "")
    .split(" ");
  return (Number(fields[11]) + Number(fields[12])) / clockTicksPerSecond;
}

function print(text: string): void {
  process.stdout.write(`${new Date().toISOString().slice(11, 19)} ${text}\n`);
}
