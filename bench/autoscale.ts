import { writeFileSync } from "node:fs";
import { cpus, loadavg, release } from "node:os";
import { parseArgs } from "node:util";
import type { ClusterMetricsJson } from "../src/api/wire/metrics.ts";
import { errorMessage } from "../src/base/errors.ts";
import { getJson, serviceOf, skep, TestCluster } from "../test/support/cluster/test-cluster.ts";
import { webImage } from "../test/support/images/web-image.ts";
import { pause } from "../test/support/raft/consensus-scenario.ts";
import { type LoadResult, startRequestLoad } from "../test/support/routes/request-load.ts";

// Raises the load of an autoscaled web service from 10% to 100% of two replicas' capacity, holds it, and lowers it
// again. The policy has its defaults, so scaling down takes five more minutes unless --down-after is given.
// Usage: autoscale [--seconds 600] [--down-after DURATION] [--record FILE.csv]

const limitCpus = 0.1;
const policy = "min=2,max=20,cpu=70";
/** The load of two full replicas, at 70% each. */
const enough = Math.ceil(2 / 0.7);
// Each request spins until the kernel has charged it 10 ms, so its cost hardly depends on other work of the machine.
const work = `#!/bin/sh
while read -r nanos rest < /proc/$$/schedstat && [ "$nanos" -lt 10000000 ]; do :; done
printf 'Content-Type: text/plain\\r\\n\\r\\ndone\\n'
`;

/** The service at one moment. */
interface Observation {
  readonly second: number;
  readonly tasks: number;
  readonly cpus: number;
}

const { values: options } = parseArgs({
  options: {
    seconds: { type: "string", default: "600" },
    "down-after": { type: "string" },
    record: { type: "string" },
  },
});
let created: TestCluster | undefined;
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.once(
    signal,
    () => void Promise.resolve(created?.destroy()).finally(() => process.exit(1)),
  );
}
try {
  const seconds = Number(options.seconds);
  if (!(seconds >= 30 && seconds <= 3_600))
    throw new Error("--seconds must be between 30 and 3600");
  print(`${cpus().length} cores, Linux ${release()}, load average ${loadavg()[0]?.toFixed(1)}`);
  const web = webImage("1");
  const image = { ...web, files: { ...web.files, work } };
  created = await TestCluster.create({ managers: 1, workers: 1, images: [image] });
  await measure(created, await deploy(created), seconds);
} catch (error) {
  process.stderr.write(`the bench failed: ${errorMessage(error)}\n`);
  process.exitCode = 1;
} finally {
  await created?.destroy();
}

/** Starts two replicas, and returns the requests per second that use all their CPU time. */
async function deploy(cluster: TestCluster): Promise<number> {
  await skep(
    cluster.first,
    ...["service", "create", "-q", "--name=web", "--replicas=2", "--publish=8080:80"],
    ...[`--limit-cpu=${limitCpus}`, "--health-interval=10m", "--health-start-period=1m"],
    ...[
      "skep-web:1",
      "sh",
      "-c",
      "mkdir /cgi-bin; cp /work /cgi-bin; chmod +x /cgi-bin/work; exec sh /web.sh",
    ],
  );
  const rate = 5;
  const { seen } = await underLoad(cluster, rate, 45);
  const settled = seen.filter(({ second }) => second > 12);
  const used = settled.reduce((sum, each) => sum + each.cpus, 0) / settled.length;
  if (!(used > 0)) throw new Error("the tasks have no measurements");
  return (rate * 2 * limitCpus) / used;
}

async function measure(cluster: TestCluster, capacity: number, seconds: number): Promise<void> {
  const delay = options["down-after"] === undefined ? "" : `,down-after=${options["down-after"]}`;
  print(`two replicas of ${limitCpus} CPUs can answer ${capacity.toFixed(1)} requests per second`);
  await skep(cluster.first, "service", "update", "-d", `--autoscale=${policy}${delay}`, "web");
  const low = await underLoad(cluster, capacity / 10, 30);
  const high = await underLoad(cluster, capacity, seconds);
  const changes = (await serviceOf(cluster.first, "web")).Autoscale?.Changes ?? [];
  const flaps = changes.filter(({ From, To }) => To < From).length;
  // This is about the highest load at which the service returns to two replicas.
  const down = await underLoad(cluster, capacity / 2, 420, (seen) =>
    seen.slice(-10).every(({ tasks }) => tasks === 2),
  );
  const upS = high.seen.find(({ tasks }) => tasks >= enough)?.second ?? Number.POSITIVE_INFINITY;
  const downS = down.seen.find(({ tasks }) => tasks === 2)?.second ?? Number.POSITIVE_INFINITY;
  print(await skep(cluster.first, "service", "ps", "web"));
  print("| figure | result | target | met |\n| --- | --- | --- | --- |");
  row(`seconds from the step until ${enough} replicas run`, upS, 30);
  row(`changes downward in ${seconds} s of full load (${changes.length - flaps} upward)`, flaps, 0);
  row(`failed requests of ${high.sent} at full load`, high.sent - high.ok, 0);
  row("seconds from half the load until 2 replicas run", downS, 360);
  row(`failed requests of ${down.sent} while scaling down`, down.sent - down.ok, 0);
  if (options.record === undefined) return;
  const lines = [...low.seen, ...high.seen, ...down.seen].flatMap((each, second) =>
    second % 5 === 0 ? [`${second},${each.cpus.toFixed(4)},${each.tasks}\n`] : [],
  );
  writeFileSync(options.record, `second,cpus,tasks\n${lines.join("")}`);
}

/** Sends requests through the routing mesh and observes the service each second, for `seconds` or until `isDone`. */
async function underLoad(
  { first }: TestCluster,
  rate: number,
  seconds: number,
  isDone: (seen: readonly Observation[]) => boolean = () => false,
): Promise<LoadResult & { readonly seen: readonly Observation[] }> {
  const url = `http://${first.host.ip}:8080/cgi-bin/work`;
  const load = startRequestLoad(`/run/netns/${first.host.name}`, url, rate, seconds + 10);
  const startMs = performance.now();
  const seen: Observation[] = [];
  try {
    do {
      await pause(startMs + (seen.length + 1) * 1000 - performance.now());
      const [web] = (await getJson<ClusterMetricsJson>(first, "/swarm/metrics?service=web"))
        .Services;
      const second = (performance.now() - startMs) / 1000;
      seen.push({ second, tasks: web?.RunningTasks ?? 0, cpus: web?.Usage?.CPUs ?? 0 });
    } while (seen.length < seconds && !isDone(seen));
  } catch (error) {
    await load.stop();
    throw error;
  }
  const result = await load.stop();
  if (result.ok < result.sent) process.stderr.write(`${JSON.stringify(result.failures)}\n`);
  return { ...result, seen };
}

function row(figure: string, result: number, most: number): void {
  print(`| ${figure} | ${result.toFixed(0)} | <= ${most} | ${result <= most ? "yes" : "NO"} |`);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
