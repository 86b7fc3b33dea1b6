import { once } from "node:events";
import { loadavg } from "node:os";
import { parseArgs } from "node:util";
import { must } from "../../src/base/assert.ts";
import { watchingText } from "../../src/operations/releases/watch-lines.ts";
import { buildxDocker, withoutBuildx } from "../../test/support/builds/buildx-docker.ts";
import { docker } from "../../test/support/cluster/test-cluster.ts";
import { type DaemonKind, TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../test/support/cluster/test-hosts.ts";
import { buildTestImage } from "../../test/support/images/test-image.ts";
import { DeployProject } from "../../test/support/projects/deploy-project.ts";
import { makeCluster, timed } from "../client-script.ts";
import { installPeer } from "../install-peer.ts";
import { median } from "../median.ts";
import { runBench } from "../run-bench.ts";

// Compares `skep deploy` with `docker compose up --wait` on one host, for eight services in three layers.
// Usage: layers [--interval 2s]... [--rounds 1] [--only skepd|dockerd] [--timeline]

const { values: options } = parseArgs({
  options: {
    interval: { type: "string", multiple: true, default: ["1s", "2s", "5s"] },
    rounds: { type: "string", default: "1" },
    only: { type: "string" },
    timeline: { type: "boolean" },
  },
});
/** The seconds that each server needs until it listens, and the services that must be healthy before it starts. */
const services = {
  db: { seconds: 2, after: [] },
  cache: { seconds: 0, after: [] },
  queue: { seconds: 1, after: [] },
  api: { seconds: 1, after: ["db", "cache"] },
  auth: { seconds: 1, after: ["db"] },
  worker: { seconds: 0, after: ["db", "queue"] },
  web: { seconds: 0, after: ["api", "auth"] },
  admin: { seconds: 0, after: ["api"] },
};
const works = ["first start", "a changed variable"];

/** The seconds from the start of a deploy command. */
interface Timing {
  /** Until the last container became healthy. Skep then still monitors the new tasks. */
  readonly healthy: number;
  /** Until Skep said that the tasks are up, which is when it prints the URLs. Compose says so by returning. */
  readonly announced: number;
  /** Until the command returned. */
  readonly total: number;
}

interface DaemonEvent {
  readonly seconds: number;
  readonly name: string;
  readonly action: string;
}

let network: TestNetwork | undefined;
await runBench(main, () => network?.destroy());

async function main(): Promise<void> {
  if (![undefined, "skepd", "dockerd"].includes(options.only))
    throw new Error("--only must be skepd or dockerd");
  const rounds = Number(options.rounds);
  if (!Number.isInteger(rounds) || rounds < 1 || rounds > 20)
    throw new Error("--rounds must be from 1 to 20");
  const missing = options.only === "skepd" ? "only skepd was asked for" : await whyNoCompose();
  if (missing !== undefined) console.log(`Compose is not run: ${missing}`);
  const kinds = (["skepd", "dockerd"] as const).filter((kind) =>
    kind === "skepd" ? options.only !== "dockerd" : missing === undefined,
  );
  const rows: string[] = [];
  for (const interval of options.interval) rows.push(...(await compare(kinds, interval, rounds)));
  console.log(
    "\n| work | health check every | Compose | Skep | ratio | target | Compose, all healthy | Skep, all healthy | Skep, URLs printed | ratio to Compose | target |",
  );
  console.log([`${"| --- ".repeat(11)}|`, ...rows].join("\n"));
}

/** A row of medians for each work. The programs take turns, so that a changing load hits both. */
async function compare(kinds: DaemonKind[], interval: string, rounds: number): Promise<string[]> {
  const runs: Record<DaemonKind, Timing[][]> = { skepd: [], dockerd: [] };
  for (let round = 0; round < rounds; round += 1) {
    for (const kind of round % 2 === 0 ? kinds : kinds.toReversed()) {
      const timings = await run(kind, interval);
      runs[kind].push(timings);
      const totals = timings.map(({ total }) => shown(total)).join(", ");
      console.log(`${kind}: ${totals}; load ${loadavg()[0]?.toFixed(1)}`);
    }
  }
  return works.map((name, at) => {
    const mediansOf = (figure: keyof Timing) =>
      [runs.dockerd, runs.skepd].map((all) =>
        all.length > 0 ? median(all.flatMap((timings) => timings[at]?.[figure] ?? [])) : undefined,
      );
    const [compose, skep] = mediansOf("total");
    const [, announced] = mediansOf("announced");
    const against = (seconds: number | undefined, target: string) => [
      shown(seconds),
      compose && seconds ? `${(seconds / compose).toFixed(2)} ×` : "",
      target,
    ];
    const cells = [name, interval, shown(compose), ...against(skep, "≤ 1.0 ×")];
    const healthy = mediansOf("healthy").map(shown);
    return `| ${[...cells, ...healthy, ...against(announced, "≤ 0.6 ×")].join(" | ")} |`;
  });
}

function shown(seconds: number | undefined): string {
  return seconds === undefined ? "not run" : `${seconds.toFixed(1)} s`;
}

async function whyNoCompose(): Promise<string | undefined> {
  return (await buildxDocker(2)) ? await installPeer() : withoutBuildx;
}

/** Times each of the works, on a new host that has the image. */
async function run(kind: DaemonKind, interval: string): Promise<Timing[]> {
  network = await createHosts(1);
  const daemon = new TestDaemon(must(network.hosts[0], "a host"), kind);
  await daemon.start();
  if (kind === "skepd") await makeCluster(daemon, []);
  await daemon.api("POST", "/images/load", await buildTestImage());
  const project = new DeployProject(daemon, "layers", {});
  const deploy = await commandFor(project);
  const timings: Timing[] = [];
  for (const name of works) {
    project.write({ "compose.yaml": composeFile(interval, name) });
    const startMs = Date.now();
    let announced: number | undefined;
    const total = await timed(() =>
      deploy(() => {
        announced ??= (Date.now() - startMs) / 1000;
      }),
    );
    const events = await eventsSince(daemon, startMs);
    const lastHealthy = events.findLast(({ action }) => action === "health_status: healthy");
    timings.push({
      total,
      announced: announced ?? total,
      healthy: must(lastHealthy, "a healthy container").seconds,
    });
    if (options.timeline) printTimeline(kind, events);
  }
  await network.destroy();
  network = undefined;
  return timings;
}

async function commandFor(project: DeployProject): Promise<(onUp: () => void) => Promise<unknown>> {
  const { daemon, folder } = project;
  if (daemon.kind === "skepd") return (onUp) => deployWithSkep(project, onUp);
  const shell = must(await buildxDocker(2), "Compose");
  return async () => {
    const result = await shell(daemon, folder, "docker compose up --wait --pull never");
    if (result.exitCode !== 0) throw new Error(`Compose has failed: ${result.stderr}`);
  };
}

async function deployWithSkep(project: DeployProject, onUp: () => void): Promise<void> {
  const child = project.start("deploy --resolve-image never");
  let output = "";
  for (const stream of [child.stdout, child.stderr])
    stream?.on("data", (chunk) => {
      output += chunk;
      if (output.includes(watchingText)) onUp();
    });
  const [exitCode] = await once(child, "close");
  if (exitCode !== 0) throw new Error(`the deploy has failed: ${output}`);
}

function composeFile(interval: string, value: string): string {
  const entries = Object.entries(services).map(
    ([name, { seconds, after }]) => `
  ${name}:
    image: skep-test
    command: [sh, -c, "trap 'exit 0' TERM; sleep ${seconds}; echo ok > /www/index.html; httpd -f -p 80 -h /www & wait"]
    environment: { VALUE: ${value} }
    healthcheck: { test: [CMD, wget, -qO, /dev/null, "http://127.0.0.1/"], interval: ${interval}, retries: 10 }
    depends_on: { ${after.map((other) => `${other}: { condition: service_healthy }`).join(", ")} }`,
  );
  return `services:${entries.join("")}\n`;
}

async function eventsSince(daemon: TestDaemon, startMs: number): Promise<DaemonEvent[]> {
  const span = [`--since=${startMs / 1000}`, `--until=${Date.now() / 1000}`];
  const format = '--format={{.TimeNano}}|{{index .Actor.Attributes "name"}}|{{.Action}}';
  const lines = (await docker(daemon, "events", ...span, format)).trim().split("\n");
  return lines.map((line) => {
    const [nanos, name = "", action = ""] = line.split("|");
    return { seconds: (Number(nanos) / 1e6 - startMs) / 1000, name, action };
  });
}

/** Prints a line for each service, with the seconds at which it and its containers had their events. */
function printTimeline(kind: DaemonKind, events: readonly DaemonEvent[]): void {
  for (const service of Object.keys(services)) {
    const texts = events
      .filter(({ name }) => name.split(/[-_.]/).includes(service))
      .filter(({ action }) => !action.startsWith("exec"))
      .map(({ seconds, action }) => `${seconds.toFixed(2)} ${action}`);
    console.log(`${kind} ${service}: ${texts.join(", ")}`);
  }
}
