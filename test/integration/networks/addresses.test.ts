import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { NodeJson } from "../../../src/api/wire/node.ts";
import { must } from "../../../src/base/assert.ts";
import {
  getJson,
  httpGet,
  nodesOf,
  serviceOf,
  skep,
  swarmInfo,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import { webImage } from "../../support/images/web-image.ts";
import { until } from "../../support/until.ts";

interface ContainerJson {
  readonly State: { readonly Pid: number };
  readonly NetworkSettings: {
    readonly Networks: Readonly<Record<string, { readonly IPAddress: string }>>;
  };
}

const holdPorts = `import socket, time
tcp = socket.socket()
tcp.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
tcp.bind(("", 2377))
tcp.listen()
udp = socket.socket(type=socket.SOCK_DGRAM)
udp.bind(("", 4789))
time.sleep(120)`;

describe("integration: the addresses of a node", function () {
  this.timeout(180_000);
  let network: TestNetwork;
  let first: TestDaemon;
  let second: TestDaemon;
  let third: TestDaemon;

  before(async () => {
    network = await createHosts(3, { ipv6: true });
    const [a, b, c] = network.hosts.map((host) => new TestDaemon(host));
    first = must(a, "a first daemon");
    second = must(b, "a second daemon");
    third = must(c, "a third daemon");
    await third.start();
    const image = join(first.host.stateDir, "web.tar");
    writeFileSync(image, await buildTestImage(webImage("one")));
    for (const daemon of [first, second]) {
      await daemon.start();
      await skep(daemon, "image", "load", "-i", image);
    }
  });
  after(() => network?.destroy());
  afterEach(async () => {
    for (const daemon of [second, first]) await daemon.skep("swarm", "leave", "--force");
  });

  it("can be IPv6 addresses, with which nodes and containers reach each other", async () => {
    await skep(first, "swarm", "init", "--advertise-addr", `[${first.host.ipv6}]:2377`);
    await joinSecond("manager", first.host.ipv6, second.host.ipv6);
    const nodes = await nodesOf(first);
    assert.deepEqual(nodes.map(({ Status }) => Status.Addr).sort(compare), [
      first.host.ipv6,
      second.host.ipv6,
    ]);
    await reachEachOther();
  });

  it("can belong to a router in front of the host (NAT)", async () => {
    const outside = "192.0.2.1";
    const said = await first.skep("swarm", "init", "--advertise-addr", outside);
    assert.equal(said.exitCode, 0, said.stderr);
    const warning = new RegExp(
      `WARNING: this host does not have .* ${outside}.*${first.host.ip} on`,
    );
    assert.match(said.stderr, warning);
    assert.match(readFileSync(first.logFile, "utf8"), /this host does not have the advertised/);
    // The route from the other node, with the router's address translation.
    await second.host.exec(["ip", "route", "add", outside, "dev", "eth0"]);
    await second.host.exec(
      ["nft", "-f", "-"],
      `table ip nat-router {
        chain out {
          type nat hook output priority -100
          ip daddr ${outside} dnat to ${first.host.ip}
        }
      }`,
    );
    await joinSecond("worker", outside, second.host.ip);
    const [node] = await getJson<NodeJson[]>(first, '/nodes?filters={"role":["manager"]}');
    assert.equal(node?.Status.Addr, outside);
    await reachEachOther();
  });

  it("can be a loopback address, for a cluster of one node", async () => {
    for (const address of ["127.0.0.1", "lo"]) {
      await skep(first, "swarm", "init", "--advertise-addr", address);
      await skep(first, "network", "create", "-d", "overlay", "back");
      await createWeb();
      const { State } = await containerOn(first);
      const [vip] = (await serviceOf(first, "web")).Endpoint?.VirtualIPs ?? [];
      const url = `http://${must(vip?.Addr, "a virtual address").replace(/\/.*/, "")}/`;
      const answer = await until("an answer by the virtual address", 10_000, () =>
        httpGet(State.Pid, url).catch(() => undefined),
      );
      assert.equal(answer.trim(), "one");
      await skep(first, "swarm", "leave", "--force");
    }
  });

  it("can be joined once a firewall is open that was closed at first", async () => {
    await skep(first, "swarm", "init", "--advertise-addr", first.host.ip);
    const token = (await skep(first, "swarm", "join-token", "-q", "worker")).trim();
    // One kind of firewall drops packets, the other answers that the host is unreachable.
    await first.host.partition([third.host]);
    const refuse = `chain in { type filter hook input priority 0;
      ip saddr ${second.host.ip} tcp dport 2377 reject with icmp type admin-prohibited; }`;
    await first.host.exec(["nft", "-f", "-"], `table ip closed {\n${refuse}\n}\n`);
    const join = ["swarm", "join", "--token", token, first.host.ip];
    for (const said of await Promise.all([second.skep(...join), third.skep(...join)])) {
      assert.equal(said.exitCode, 1);
      assert.match(said.stderr, /will continue in the background.*10\.77\.0\.1 .*port 2377\/tcp/);
    }
    const membership = await swarmInfo(second);
    assert.equal(membership.LocalNodeState, "pending");
    assert.match(membership.Error, /firewall on the way allows 2377\/tcp/);
    assert.match((await second.skep(...join)).stderr, /already part of a swarm/);
    await skep(third, "swarm", "leave");
    assert.equal((await swarmInfo(third)).LocalNodeState, "inactive");
    await first.host.exec(["nft", "delete", "table", "ip", "closed"]);
    await first.host.heal();
    await bothReady();
  });

  it("names the program that uses a needed port, and changes nothing", async () => {
    const holder = second.host.spawn("python3", ["-c", holdPorts]);
    try {
      await until("both ports held", 10_000, async () =>
        (await second.host.exec(["ss", "-Hlnp"])).match(/python3.*:4789|:4789 .*python3/),
      );
      const init = (...args: string[]) =>
        second.skep("swarm", "init", "--advertise-addr", second.host.ip, ...args);
      const tcp = await init();
      assert.match(tcp.stderr, /port 2377\/tcp .* held by python3 \(process \d+\).*--listen-addr/);
      const udp = await init("--listen-addr", "0.0.0.0:2378");
      assert.match(udp.stderr, /port 4789\/udp .* held by python3 \(.*--data-path-port/);

      await skep(first, "swarm", "init", "--advertise-addr", first.host.ip);
      const token = (await skep(first, "swarm", "join-token", "-q", "worker")).trim();
      const join = await second.skep("swarm", "join", "--token", token, first.host.ip);
      assert.match(join.stderr, /port 4789\/udp .* held by python3 \(.*--data-path-port/);
      const membership = await swarmInfo(second);
      assert.equal(membership.LocalNodeState, "inactive");
      assert.equal((await nodesOf(first)).length, 1);

      await skep(first, "swarm", "leave", "--force");
      const flags = ["--listen-addr", "0.0.0.0:2378", "--data-path-port", "4790"];
      assert.equal((await init(...flags)).exitCode, 0);
    } finally {
      holder.kill("SIGKILL");
    }
  });

  async function joinSecond(
    role: "worker" | "manager",
    manager: string,
    advertise: string,
  ): Promise<void> {
    const token = (await skep(first, "swarm", "join-token", "-q", role)).trim();
    const remote = manager.includes(":") ? `[${manager}]:2377` : manager;
    await skep(second, "swarm", "join", "--token", token, "--advertise-addr", advertise, remote);
    await bothReady();
  }

  async function bothReady(): Promise<void> {
    await until("both nodes ready", 30_000, async () => {
      const nodes = await nodesOf(first);
      return nodes.length === 2 && nodes.every(({ Status }) => Status.State === "ready");
    });
  }

  async function createWeb(): Promise<void> {
    const flags = "-d --mode global --network back --no-resolve-image --name web".split(" ");
    await skep(first, "service", "create", ...flags, "skep-web:one");
  }

  /** Starts one task per node, and requests each from the other node. */
  async function reachEachOther(): Promise<void> {
    await skep(first, "network", "create", "-d", "overlay", "back");
    await createWeb();
    const [a, b] = [await containerOn(first), await containerOn(second)];
    for (const [from, to] of [
      [a, b],
      [b, a],
    ] as const) {
      const ip = must(to.NetworkSettings.Networks["back"], "the overlay network").IPAddress;
      const answer = await until("an answer over the overlay network", 10_000, () =>
        httpGet(from.State.Pid, `http://${ip}/`).catch(() => undefined),
      );
      assert.equal(answer.trim(), "one");
    }
  }

  async function containerOn(daemon: TestDaemon): Promise<ContainerJson> {
    return await until(`a task on ${daemon.host.name}`, 30_000, async () => {
      const [container] = await getJson<{ Id: string }[]>(daemon, "/containers/json");
      if (container === undefined) return undefined;
      return await getJson<ContainerJson>(daemon, `/containers/${container.Id}/json`);
    }).catch(async (error: unknown) => {
      const tasks = (await tasksOf(first, "web")).map(({ Status }) => Status.Err ?? Status.State);
      throw new Error(`${String(error)}; tasks: ${tasks.join(", ")}`);
    });
  }
});

function compare(a: string | undefined, b: string | undefined): number {
  return String(a).localeCompare(String(b));
}
