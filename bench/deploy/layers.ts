import { loadavg } from "node:os";
import { parseArgs } from "node:util";
import { must } from "../../src/base/assert.ts";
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
  console.log("\n| work | health check every | Compose | Skep | ratio | target |");
  console.log(["| --- | --- | --- | --- | --- | --- |", ...rows].join("\n"));
}

/** A row of medians for each work. The programs take turns, so that a changing load hits both. */
async function compare(kinds: DaemonKind[], interval: string, rounds: number): Promise<string[]> {
  const runs: Record<DaemonKind, number[][]> = { skepd: [], dockerd: [] };
  for (let round = 0; round < rounds; round += 1) {
    for (const kind of round % 2 === 0 ? kinds : kinds.toReversed()) {
      const times = await run(kind, interval);
      runs[kind].push(times);
      console.log(`${kind}: ${times.map(shown).join(", ")}; load ${loadavg()[0]?.toFixed(1)}`);
    }
  }
  return works.map((name, at) => {
    const [compose, skep] = [runs.dockerd, runs.skepd].map((all) =>
      all.length > 0 ? median(all.flatMap((times) => times[at] ?? [])) : undefined,
    );
    const ratio = compose && skep ? `${(skep / compose).toFixed(2)} ×` : "";
    return `| ${[name, interval, shown(compose), shown(skep), ratio, "≤ 1.0 ×"].join(" | ")} |`;
  });
}

function shown(seconds: number | undefined): string {
  return seconds === undefined ? "not run" : `${seconds.toFixed(1)} s`;
}

async function whyNoCompose(): Promise<string | undefined> {
  return (await buildxDocker(2)) ? await installPeer() : withoutBuildx;
}

/** The seconds of each of the works, on a new host that has the image. */
async function run(kind: DaemonKind, interval: string): Promise<number[]> {
  network = await createHosts(1);
  const daemon = new TestDaemon(must(network.hosts[0], "a host"), kind);
  await daemon.start();
  if (kind === "skepd") await makeCluster(daemon, []);
  await daemon.api("POST", "/images/load", await buildTestImage());
  const project = new DeployProject(daemon, "layers", {});
  const deploy = await commandFor(project);
  const times: number[] = [];
  for (const name of works) {
    project.write({ "compose.yaml": composeFile(interval, name) });
    const startMs = Date.now();
    times.push(await timed(deploy));
    if (options.timeline) await printTimeline(daemon, startMs);
  }
  await network.destroy();
  network = undefined;
  return times;
}

async function commandFor(project: DeployProject): Promise<() => Promise<unknown>> {
  const { daemon, folder } = project;
  if (daemon.kind === "skepd") return () => project.skep("deploy --resolve-image never");
  const shell = must(await buildxDocker(2), "Compose");
  return async () => {
    const result = await shell(daemon, folder, "docker compose up --wait --pull never");
    if (result.exitCode !== 0) throw new Error(`Compose has failed: ${result.stderr}`);
  };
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

/** Prints a line for each service, with the seconds at which it and its containers had their events. */
async function printTimeline(daemon: TestDaemon, startMs: number): Promise<void> {
  const span = [`--since=${startMs / 1000}`, `--until=${Date.now() / 1000}`];
  const format = '--format={{.TimeNano}}|{{index .Actor.Attributes "name"}}|{{.Action}}';
  const lines = (await docker(daemon, "events", ...span, format)).split("\n");
  for (const service of Object.keys(services)) {
    const events = lines.flatMap((line) => {
      const [nanos, name = "", action = ""] = line.split("|");
      if (!name.split(/[-_.]/).includes(service) || action.startsWith("exec")) return [];
      return `${((Number(nanos) / 1e6 - startMs) / 1000).toFixed(2)} ${action}`;
    });
    console.log(`${daemon.kind} ${service}: ${events.join(", ")}`);
  }
}
