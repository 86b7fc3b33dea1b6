import { cpus, loadavg, release } from "node:os";
import { parseArgs } from "node:util";
import { must } from "../../src/base/assert.ts";
import { runCommand } from "../../src/base/command.ts";
import { formatTable } from "../../src/client/text/table.ts";
import { rotate } from "../../src/overlay/state/backends.ts";
import { TestCluster } from "../../test/support/cluster/test-cluster.ts";
import { createHosts, type TestNetwork } from "../../test/support/cluster/test-hosts.ts";
import { withNameServer } from "../../test/support/networks/name-server.ts";
import { resolverProcesses } from "../../test/support/networks/resolver-processes.ts";
import { installPeer, installProgram } from "../install-peer.ts";
import { median } from "../median.ts";
import { removeWireguard, vxlanByHand, wireguardByHand } from "./by-hand.ts";
import { idleCpu, resolverMemory } from "./resolver-cost.ts";
import { image, publishedPort, type Services, startDocker, startServices } from "./setup.ts";
import { connections, gigabits, giveEachACore, queries, startServers } from "./traffic.ts";

// Compares Skep's networks with links made by hand, and its DNS with Docker's.
// Usage: main [--seconds 1] [--rounds 15] [--fast-path false] [--dns-only]

interface Contender {
  readonly name: string;
  readonly measure: () => Promise<number>;
  /** The least ratio to the first contender of the comparison. */
  readonly ratioMin?: number;
  readonly figureMin?: number;
}

/** These targets leave a few percent, and a virtual machine's speed changes by more from one second to the next. */
const shortRoundsPerRound = 20;
const encryptedRoundsPerRound = 4;

const { values } = parseArgs({
  options: {
    seconds: { type: "string", default: "1" },
    rounds: { type: "string", default: "15" },
    "fast-path": { type: "string", default: "true" },
    "dns-only": { type: "boolean", default: false },
  },
});
const [seconds, rounds] = [Number(values.seconds), Number(values.rounds)];
if (![seconds, rounds].every((count) => Number.isInteger(count) && count >= 1 && count <= 60)) {
  throw new Error("--seconds and --rounds take whole numbers from 1 to 60");
}
for (const program of values["dns-only"] ? ["dnsperf"] : ["iperf3", "wrk", "dnsperf"]) {
  const missing = await installProgram(program, program);
  if (missing !== undefined) throw new Error(missing);
}
console.log(`${cpus().length} cores, Linux ${release()}, load average ${loadavg()[0]?.toFixed(1)}`);
const cluster = await TestCluster.create({
  managers: 1,
  workers: 1,
  images: [image],
  daemonArgs: [`--fast-path=${values["fast-path"]}`, "--dns=127.0.0.1"],
  isPlain: true,
});
let dockerHosts: TestNetwork | undefined;
for (const signal of ["SIGINT", "SIGTERM"] as const) {
  process.once(signal, () => void cleanUp().finally(() => process.exit(130)));
}
try {
  const services = await startServices(cluster);
  console.log(`idle resolver: ${await idleCpu(cluster.first)}, ${resolverMemory(cluster.first)}`);
  const traffic = values["dns-only"] ? [] : await compareTraffic(services);
  const rows = [...traffic, ...(await compareNames(services))];
  console.log(`resolver after the queries: ${resolverMemory(cluster.first)}`);
  console.log(formatTable(["path", "median", "range", "ratio", "target", "met"], rows));
} finally {
  await cleanUp();
}

async function compareTraffic({
  client,
  server,
  plain,
  encrypted,
  vip,
}: Services): Promise<string[][]> {
  const hosts = [cluster.first.host, must(cluster.workers[0], "the worker").host] as const;
  const host = `/run/netns/${hosts[0].name}`;
  const [vxlan, wireguard] = [await vxlanByHand(hosts), await wireguardByHand(hosts)];
  await Promise.all([server, `/run/netns/${hosts[1].name}`].map(startServers));
  await giveEachACore(hosts);
  const stream = (from: string, ip: string, port?: number) => () => gigabits(from, ip, 256, port);
  const slowStream = (from: string, ip: string) => () => gigabits(from, ip, 32);
  return [
    ...(await compare(
      "Gbit/s",
      [
        { name: "VXLAN by hand", measure: stream(host, vxlan) },
        { name: "overlay", measure: stream(client, plain), ratioMin: 0.95 },
        { name: "virtual IP", measure: stream(client, vip), ratioMin: 0.95 },
        {
          name: "mesh, the task's node",
          measure: stream(host, hosts[1].ip, publishedPort),
          ratioMin: 0.9,
        },
        {
          name: "mesh, another node",
          measure: stream(host, hosts[0].ip, publishedPort),
          ratioMin: 0.9,
        },
      ],
      rounds * shortRoundsPerRound,
    )),
    ...(await compare(
      "Gbit/s",
      [
        { name: "WireGuard by hand", measure: slowStream(host, wireguard) },
        { name: "encrypted overlay", measure: slowStream(client, encrypted), ratioMin: 0.9 },
      ],
      rounds * encryptedRoundsPerRound,
    )),
    ...(await compare("connections/s", [
      { name: "task's address", measure: () => connections(client, plain, seconds) },
      { name: "virtual IP", measure: () => connections(client, vip, seconds), ratioMin: 0.9 },
    ])),
  ];
}

async function compareNames({ client }: Services): Promise<string[][]> {
  const onOneCore = (pid: number | undefined) => runCommand("taskset", ["-apc", "0", String(pid)]);
  const ours = {
    name: "Skep's DNS",
    measure: () => queries(client, "server", seconds),
    figureMin: 28_000,
  };
  await onOneCore(resolverProcesses(cluster.first).resolvers[0]);
  const missing = await installPeer();
  if (missing !== undefined) {
    console.log(`Docker is skipped: ${missing}`);
    return await compare("queries/s", [ours]);
  }
  dockerHosts = await createHosts(1);
  const peer = await startDocker(cluster, must(dockerHosts.hosts[0], "Docker's host"));
  await onOneCore(peer.daemon.pid);
  const rows = await compare("queries/s", [
    { name: "Docker's DNS", measure: () => queries(peer.client, "server", seconds) },
    ours,
  ]);
  const upstreamOn = ({ host }: typeof peer.daemon) => ({
    namespace: `/run/netns/${host.name}`,
    listen: "127.0.0.1",
    answer: "192.0.2.1",
  });
  await withNameServer(upstreamOn(cluster.first), () =>
    withNameServer(upstreamOn(peer.daemon), async () => {
      for (const inFlight of [1, 100]) {
        const forwarded = (owner: string, from: string) => ({
          name: `${owner} forwarder, ${inFlight} in flight`,
          measure: () => queries(from, "n*.example.test", seconds, inFlight),
        });
        const skeps = { ...forwarded("Skep's", client), ratioMin: 1 };
        rows.push(...(await compare("queries/s", [forwarded("Docker's", peer.client), skeps])));
      }
    }),
  );
  return rows;
}

/** The contenders take turns. The ratio is the median of the rounds' ratios, so that other load affects it little. */
async function compare(
  unit: string,
  contenders: readonly Contender[],
  count = rounds,
): Promise<string[][]> {
  const runs = contenders.map((contender) => ({ ...contender, figures: [] as number[] }));
  for (let round = 0; round < count; round += 1) {
    const order = rotate(round % 2 === 0 ? runs : runs.toReversed(), Math.floor(round / 2));
    for (const { measure, figures } of order) figures.push(await measure());
  }
  const text = (figure: number): string => figure.toFixed(figure < 100 ? 2 : 0);
  return runs.map(({ name, figures, ratioMin = 0, figureMin = 0 }, index) => {
    const ratio = median(
      figures.map((figure, round) => figure / must(runs[0]?.figures[round], "a figure")),
    );
    const isMet = ratio >= ratioMin && median(figures) >= figureMin;
    const target = ratioMin || figureMin;
    return [
      name,
      `${text(median(figures))} ${unit}`,
      `${text(Math.min(...figures))} to ${text(Math.max(...figures))}`,
      index === 0 ? "" : `${ratio.toFixed(3)} x`,
      ...(target === 0 ? [] : [`>= ${target}`, isMet ? "yes" : "NO"]),
    ];
  });
}

async function cleanUp(): Promise<void> {
  await removeWireguard(cluster.network.hosts);
  await dockerHosts?.destroy();
  await cluster.destroy();
}
