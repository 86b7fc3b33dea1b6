import assert from "node:assert/strict";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import { cpuWaitMs } from "../../../src/base/kernel/cpu-wait.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { pick } from "../../support/data-scenarios/pick.ts";
import {
  type Behaviour,
  FaultyNameServers,
  type FaultyServer,
} from "../../support/networks/faulty-name-servers.ts";
import { glibcLookups } from "../../support/networks/glibc-lookups.ts";
import { setRealTimePriority } from "../../support/networks/real-time-priority.ts";
import { resolverProcesses } from "../../support/networks/resolver-processes.ts";
import { runSleeper } from "../../support/networks/run-sleeper.ts";
import { seededRandom } from "../../support/seeded-random.ts";
import { until } from "../../support/until.ts";
import { wholeNumber } from "../../support/whole-number.ts";

const seed = wholeNumber("SKEP_TEST_SEED", 1);
const namesPerScenario = 50;
const anyBehaviour: readonly Behaviour[] = [
  ...(["answer", "slow", "lossy", "silent", "large", "nodata"] as const),
  ...(["nxdomain", "servfail", "refused", "referral"] as const),
];

/** The host's firewall answers these addresses with ICMP "host unreachable". */
const unreachable = ["127.54.0.1", "fd53::2"] as const;

interface Scenario {
  /** The state of each server, and its address if that is not one of loopback. */
  readonly servers: readonly (readonly [FaultyServer["state"], string?])[];
  readonly options?: string;
  readonly behaviours?: readonly Behaviour[];
}

const scenarios: Record<string, Scenario> = {
  "one server": { servers: [["up"]], behaviours: [...anyBehaviour, "late"] },
  "three servers": { servers: [["up"], ["up"], ["up"]] },
  "a dead first server": { servers: [["dead"], ["up"]] },
  "a closed port and a distant server": {
    servers: [["closed"], ["distant"], ["up"]],
    // The second of three servers gets only 3 s by default, which a distant one can miss on a busy machine.
    options: "timeout:8",
  },
  "unreachable servers": {
    servers: [["closed", unreachable[0]], ["closed", unreachable[1]], ["up"]],
  },
  "a server that is switched off": { servers: [["closed", "10.77.0.55"], ["up"]] },
  "IPv6 servers before an IPv4 server": {
    servers: [["up", "fe80::53%eth0"], ["up", "fd53::1"], ["up"]],
  },
  "a longer timeout": {
    servers: [["up"], ["up"]],
    options: "timeout:8",
    behaviours: ["answer", "late", "nxdomain"],
  },
  "use-vc": {
    servers: [["closed"], ["tcpOnly"]],
    options: "use-vc",
    behaviours: ["answer", "slow", "large", "nxdomain"],
  },
};

describe("DNS forwarding", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  let servers: FaultyNameServers;
  let task = 0;
  let subnet = 0;
  const run = (command: string) => skep(cluster.first, ...command.split(" "));
  const resolverPid = () => resolverProcesses(cluster.first).resolvers[0];
  const resolvConfPath = (stateDir: string) => join(stateDir, "resolv.conf");

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      images: [scriptImage],
      async prepare(daemon) {
        const file = resolvConfPath(daemon.host.stateDir);
        mkdirSync(daemon.host.stateDir, { recursive: true });
        writeFileSync(file, "nameserver 127.0.0.1\n");
        const script = 'mount --bind "$0" /etc/resolv.conf && exec "$@"';
        daemon.prefix = ["unshare", "-m", "sh", "-c", script, file];
      },
    });
    const { host } = cluster.first;
    for (const address of ["fe80::53/64", "fe80::54/64", "fd53::1/64", "fd53::2/64"])
      await host.exec(["ip", "addr", "add", address, "dev", "eth0", "nodad"]);
    const rules = `table inet unreachable {
      chain input {
        type filter hook input priority 0
        ip daddr ${unreachable[0]} meta l4proto { tcp, udp } reject with icmp type host-unreachable
        ip6 daddr ${unreachable[1]} meta l4proto { tcp, udp } reject with icmpv6 type addr-unreachable
      }
    }\n`;
    await host.exec(["nft", "-f", "-"], rules);
    servers = new FaultyNameServers(host);
    await run("network create -d overlay front");
    task = await startTask("proxy", "name=front,alias=answer.example.test");
    // glibc's timeouts run in real time. A resolver that is starved of CPU misses them for some names of a burst.
    await setRealTimePriority(must(resolverPid(), "the resolver"));
  });

  after(async () => {
    await servers?.kill();
    await cluster?.destroy();
  });

  async function startTask(name: string, network: string): Promise<number> {
    const flags = `--no-resolve-image --stop-signal KILL --name ${name} --network ${network}`;
    await run(`service create -d ${flags} ${scriptImage.tag} sleep 900`);
    await cluster.converged(name, 1, { timeoutMs: 60_000 });
    return must((await cluster.containersOf(name))[0], name).pid;
  }

  /** Starts the servers, and resolves with the host's new resolv.conf. */
  async function useServers({ servers: list, options = "" }: Scenario): Promise<string> {
    subnet += 1;
    let text = `options ${options}\n`;
    for (const [
      position,
      [state, address = `127.53.${subnet}.${position + 1}`],
    ] of list.entries()) {
      await servers.listen({ address, position, state });
      text += `nameserver ${address}\n`;
    }
    writeFileSync(resolvConfPath(cluster.first.host.stateDir), text);
    return text;
  }

  function lookUpIn(pid: number, names: readonly string[]): Promise<string[]> {
    const resolvConf = readFileSync(`/proc/${pid}/root/etc/resolv.conf`, "utf8");
    return glibcLookups(`/proc/${pid}/ns/net`, resolvConf, names);
  }

  /** Calls a method of Node's resolver in a container. Resolves with its result or the error's code. */
  async function queryIn(pid: number, call: string): Promise<unknown> {
    const program = `
      const resolver = new (require("dns").promises.Resolver)();
      resolver.setServers(["127.0.0.11"]);
      resolver.${call}.catch((error) => error.code).then((value) => console.log(JSON.stringify(value)));`;
    const args = [`--net=/proc/${pid}/ns/net`, process.execPath, "-e", program];
    return JSON.parse((await runCommand("nsenter", args)).stdout);
  }

  for (const [title, scenario] of Object.entries(scenarios)) {
    it(`gives a task what glibc gets on the host, with ${title}`, async () => {
      const resolvConf = await useServers(scenario);
      const resolver = must(resolverPid(), "the resolver");
      const earlierWaitMs = cpuWaitMs(resolver);
      const random = seededRandom(seed * 100 + Object.keys(scenarios).indexOf(title));
      const labels = Array.from({ length: namesPerScenario }, () =>
        scenario.servers.map(() => pick(random, scenario.behaviours ?? anyBehaviour)).join("-"),
      );
      const namesFor = (client: string) => labels.map((label, n) => `${label}.${client}${n}.test`);
      const onHost = (names: readonly string[]) =>
        glibcLookups(`/run/netns/${cluster.first.host.name}`, resolvConf, names);
      // The second round shows what the resolver has learned in the first.
      const inTask = async () => [
        await lookUpIn(task, namesFor("first")),
        await lookUpIn(task, namesFor("second")),
      ];
      const [rounds, want, withoutLoss] = await Promise.all([
        inTask(),
        onHost(namesFor("host")),
        // After a lost query, glibc asks the next server. The task may get the answer that was lost.
        onHost(namesFor("lossless").map((name) => name.replaceAll("lossy", "answer"))),
      ]);
      assert.equal(resolverPid(), resolver, "the resolver has not been restarted");
      assert.ok(want.some((result) => result.includes("64:ff9b::")));
      const differences = rounds.flatMap((results, round) =>
        results.flatMap((got, n) =>
          got === want[n] || got === withoutLoss[n]
            ? []
            : `round ${round}, ${labels[n]}: ${got.slice(0, 40)} instead of ${want[n]?.slice(0, 40)}`,
        ),
      );
      const starved = `the resolver waited ${Math.round(cpuWaitMs(resolver) - earlierWaitMs)} ms for a CPU`;
      assert.deepEqual(
        differences,
        [],
        `${differences.length} of ${2 * labels.length} differ; ${starved}`,
      );
    });
  }

  it("asks a link-local server whose zone is an interface index", async () => {
    await servers.listen({ address: "fe80::54%eth0", position: 0, state: "up" });
    const { host } = cluster.first;
    const index = Number.parseInt(await host.exec(["ip", "-o", "link", "show", "eth0"]), 10);
    writeFileSync(resolvConfPath(host.stateDir), `nameserver fe80::54%${index}\n`);
    const [small, large] = await lookUpIn(task, ["answer.test", "large.test"]);
    assert.equal(small, "198.18.0.0 64:ff9b::c612:0");
    assert.equal(large?.split(" ").length, 61);
  });

  it("goes on to the next server after an ICMP error, without a timeout", async () => {
    const list = unreachable.map((address) => ["closed", address] as const);
    await useServers({ servers: [...list, ["up"]], options: "timeout:30" });
    // The task's glibc gives up after 10 s, long before the first server's timeout ends.
    assert.match(String(await lookUpIn(task, ["x-x-answer.icmp.test"])), /^198\.18\.2\.0/);
  });

  it("keeps a TCP connection whose query takes longer than the idle timeout", async () => {
    await useServers({ servers: [["up"], ["up"]], options: "timeout:12" });
    const resolvConf = "nameserver 127.0.0.11\noptions use-vc\n";
    const found = await glibcLookups(`/proc/${task}/ns/net`, resolvConf, ["silent-answer.vc.test"]);
    assert.match(String(found), /^198\.18\.1\.0/);
  });

  it("answers SRV of its own names although all servers are dead", async () => {
    await useServers({ servers: [["dead"]] });
    for (const name of ["proxy", "tasks.proxy", "proxy.front"])
      assert.equal(await queryIn(task, `resolveSrv("${name}")`), "ENODATA", name);
  });

  it("answers 500 lookups at once", async () => {
    await useServers({ servers: [["up"]] });
    const names = Array.from({ length: 500 }, (_, n) => `slow.burst${n}.test`);
    const failed = (await lookUpIn(task, names)).filter((result) => !result.includes("198.18.0.0"));
    assert.equal(failed.length, 0);
  });

  it("forwards SOA and TXT of an alias, unless the task is on internal networks only", async () => {
    await useServers({ servers: [["up"]] });
    assert.deepEqual(await queryIn(task, 'resolveTxt("answer.example.test")'), [["v=spf1 -all"]]);
    assert.match(
      JSON.stringify(await queryIn(task, 'resolveSoa("answer.example.test")')),
      /ns\.test/,
    );
    assert.match(String(await queryIn(task, 'resolve4("answer.example.test")')), /^10\./);
    await run("network create -d overlay --internal back");
    const hidden = await startTask("hidden", "name=back,alias=answer.hidden.test");
    assert.equal(await queryIn(hidden, 'resolveTxt("answer.hidden.test")'), "ENODATA");
    assert.equal(await queryIn(hidden, 'resolveTxt("other.hidden.test")'), "ENOTFOUND");
    assert.deepEqual(
      (await servers.asked()).filter((query) => query.includes("hidden")),
      [],
    );
  });

  it("applies a container's own servers, in their order", async () => {
    const { host } = cluster.first;
    await host.exec(["ip", "addr", "add", "10.77.0.53/24", "dev", "eth0"]);
    const addresses = [host.ip, "10.77.0.53"];
    for (const [position, address] of addresses.entries())
      await servers.listen({ address, position, state: "up" });
    await run("network create -d bridge own");
    const pid = await runSleeper(cluster.first, "own", "own", addresses);
    const results = await lookUpIn(pid, ["slow-nxdomain.own.test", "silent-large.own.test"]);
    assert.deepEqual(
      results.map((result) => result.split(" ")[0]),
      ["198.18.0.0", "198.18.1.0"],
    );
  });

  it("finds the zone of a container's own link-local server among the container's interfaces", async () => {
    const { host } = cluster.first;
    await run("network create -d bridge --ipv6 -o com.docker.network.bridge.name=br-six six");
    const pid = await runSleeper(cluster.first, "six", "six", ["fe80::55%eth0"]);
    await host.exec(["ip", "addr", "add", "fe80::55/64", "dev", "br-six", "nodad"]);
    await servers.listen({ address: "fe80::55%br-six", position: 0, state: "up" });
    const [small, large] = await lookUpIn(pid, ["answer.six.test", "large.six.test"]);
    assert.equal(small, "198.18.0.0 64:ff9b::c612:0");
    assert.equal(large?.split(" ").length, 61);
  });

  it("lets clients keep a virtual IP for only 3 s, and answers them while the resolver restarts", async () => {
    const found = await queryIn(task, 'resolve4("proxy", { ttl: true })');
    const [{ address, ttl }] = found as [{ address: string; ttl: number }];
    assert.equal(ttl, 3);
    const before = must(resolverPid(), "the resolver");
    process.kill(before, "SIGKILL");
    // A busy machine may take long to start the next one.
    const resolvConf = "nameserver 127.0.0.11\noptions attempts:5\n";
    assert.deepEqual(await glibcLookups(`/proc/${task}/ns/net`, resolvConf, ["proxy"]), [address]);
    await until("a new resolver", 30_000, async () => (resolverPid() ?? before) !== before);
  });
});
