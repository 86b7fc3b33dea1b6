import { cpus, loadavg, release } from "node:os";
import { parseArgs } from "node:util";
import { TestCluster } from "../../test/support/test-cluster.ts";
import type { TestHost } from "../../test/support/test-hosts.ts";
import { median } from "../median.ts";
import { runBench } from "../run-bench.ts";
import { timeChanges } from "./changes.ts";
import { memoryMb, startProxies } from "./proxies.ts";
import { nginxImage, site, startSite } from "./site.ts";

// Compares Skep's proxy with an HAProxy that is configured by hand and with Traefik, and times changes of routes.
// Usage: main [--seconds 2] [--rounds 18] [--services 200]

const schemes = ["http", "https"] as const;
const { values: options } = parseArgs({
  options: {
    seconds: { type: "string", default: "2" },
    rounds: { type: "string", default: "18" },
    services: { type: "string", default: "200" },
  },
});
let cluster: TestCluster | undefined;
await runBench(main, () => cluster?.destroy());

async function main(): Promise<void> {
  if (!Object.values(options).every((text) => /^[1-9]\d{0,2}$/.test(text))) {
    throw new Error("each option takes a number from 1 to 999");
  }
  print(`${cpus().length} cores, Linux ${release()}, load average ${loadavg()[0]?.toFixed(1)}`);
  cluster = await TestCluster.create({ managers: 1, images: [nginxImage] });
  await measure(cluster);
}

async function measure({ first: node, network }: TestCluster): Promise<void> {
  const outside = await network.addHost();
  const proxies = await startProxies(node, await startSite(node, outside));
  const rates = new Map<string, number[]>();
  // A shared machine's speed changes by a third within seconds. So the turns are short, and each round has its own ratio.
  for (let round = 0; round < Number(options.rounds); round += 1) {
    for (const scheme of schemes) {
      for (const proxy of orderIn(round, proxies)) {
        const key = `${scheme} ${proxy.name}`;
        const url = `${scheme}://${site}:${proxy.ports[scheme]}/`;
        rates.set(key, [...(rates.get(key) ?? []), await requestsPerSecond(outside, url)]);
      }
    }
  }
  const names = proxies.map(({ name }) => name);
  print(
    `| | ${names.join(" | ")} | Skep to each other | target | met |\n|${" --- |".repeat(names.length + 4)}`,
  );
  for (const scheme of schemes) {
    row(
      `requests a second, ${scheme}`,
      names.map((name) => rates.get(`${scheme} ${name}`) ?? []),
      "≥ 0.95 ×, ≥ 1.1 ×",
      (hand, traefik) => hand >= 0.95 && traefik >= 1.1,
    );
  }
  const memories = proxies.map((proxy) => [memoryMb(proxy)]);
  row("memory in MB", memories, "< 0.33 × Traefik", (_, traefik) => traefik < 1 / 3);
  for (const proxy of proxies) proxy.stop();
  const times = await timeChanges(node, outside, Number(options.services));
  const slowest = Math.max(...times);
  const text = `median ${median(times).toFixed(0)} ms, slowest ${slowest.toFixed(0)} ms`;
  print(
    `\nA new route beside 1,000: ${text}; target < 1,000 ms: ${slowest < 1000 ? "met" : "NOT met"}`,
  );
}

// A proxy that has had its turn still closes connections and collects garbage, so each gets every place equally often.
function orderIn<T>(round: number, all: readonly T[]): T[] {
  const start = Math.floor(round / 2) % all.length;
  const rotated = [...all.slice(start), ...all.slice(0, start)];
  return round % 2 === 0 ? rotated : rotated.reverse();
}

async function requestsPerSecond(from: TestHost, url: string): Promise<number> {
  const wrk = ["wrk", "-t1", "-c64", `-d${options.seconds}s`, "--timeout=10s", url];
  // wrk takes the name for TLS from the URL, so it must resolve.
  const script = 'mount --bind "$0" /etc/hosts && exec "$@"';
  const output = await from.exec([
    "unshare",
    "--mount",
    "sh",
    "-c",
    script,
    `${from.stateDir}/hosts`,
    ...wrk,
  ]);
  if (/Non-2xx|Socket errors/.test(output)) throw new Error(`requests to ${url} failed: ${output}`);
  return Number(/Requests\/sec: +([\d.]+)/.exec(output)?.[1]);
}

/** `rounds` has, for each proxy, its figure of each round. */
function row(
  what: string,
  rounds: readonly (readonly number[])[],
  target: string,
  isMet: (...ratios: [number, number]) => boolean,
): void {
  const [own = [], ...others] = rounds;
  const ratios = others.map((other) => median(other.map((one, at) => (own[at] ?? 0) / one)));
  const [hand = 0, traefik] = ratios;
  const met =
    traefik === undefined ? "unknown without Traefik" : isMet(hand, traefik) ? "yes" : "NO";
  const cells = [
    what,
    ...rounds.map((figures) => median(figures).toFixed(0)),
    ratios.map((one) => `${one.toFixed(2)} ×`).join(", "),
  ];
  print(`| ${[...cells, target, met].join(" | ")} |`);
}

function print(line: string): void {
  process.stdout.write(`${line}\n`);
}
