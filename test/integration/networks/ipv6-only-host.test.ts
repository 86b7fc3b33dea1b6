import assert from "node:assert/strict";
import type { HostReportJson } from "../../../src/api/wire/host-report.ts";
import { must } from "../../../src/base/assert.ts";
import { outboundAddress, outboundSubnet } from "../../../src/network/ipv6-only/plan-outbound.ts";
import { docker, getJson, keepLogs, skep } from "../../support/cluster/test-cluster.ts";
import { projectRoot, TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import {
  advertiseRouter,
  answers,
  inspect,
  isClosed,
  peerImage,
  runPeer,
  shell,
} from "../../support/networks/dual-stack-hosts.ts";
import {
  askPeer,
  globalAddress,
  makeIpv6Only,
  remoteAddress,
  startRouter,
  writePeerImage,
} from "../../support/networks/ipv6-only-hosts.ts";
import { lookUpOnce } from "../../support/networks/lookup-load.ts";
import { previousRelease, releasedBuild } from "../../support/released/released-build.ts";
import { until } from "../../support/until.ts";

const remotePage = `[${remoteAddress}]/cgi-bin/peer`;

// The tests build on each other.
describe("integration: containers on a host with only IPv6", function () {
  this.timeout(240_000);
  let network: TestNetwork;
  let router: TestHost;
  let daemon: TestDaemon;
  let withoutOutbound: string;
  let previous: string;
  /** The host's address in brackets. */
  let node: string;
  /** Process ids by container name. A task has the name of its service. */
  const pids = new Map<string, number>();
  const pidOf = (name: string) => must(pids.get(name), name);

  before(async function () {
    this.timeout(900_000); // The released versions may have to be built first.
    [withoutOutbound, previous] = [
      await releasedBuild("0.7.0"),
      await releasedBuild(previousRelease),
    ];
    network = await createHosts(2);
    router = must(network.hosts[1], "a second host");
    await startRouter(router);
    daemon = new TestDaemon(must(network.hosts[0], "a host"), "skepd", ["--dns", remoteAddress]);
    await makeIpv6Only(daemon.host, router);
    node = `[${globalAddress(daemon.host)}]`;
  });
  after(() => {
    if (daemon) keepLogs([daemon]);
    return network?.destroy();
  });

  it("connects the containers of 0.7.0 at the upgrade, and keeps the route from router advertisements", async () => {
    await shell(daemon.host, "ip route del ::/0");
    await learnsRoute(1400);
    daemon.build = withoutOutbound;
    await daemon.start();
    await skep(daemon, "image", "load", "-i", await writePeerImage(daemon.host));
    await skep(daemon, "swarm", "init");
    await start("old", "bridge", { PortBindings: { "80/tcp": [{ HostPort: "8080" }] } });
    await startTask("old-task", "--publish=8081:80");
    assert.ok(await isClosed(pidOf("old"), remotePage));
    await daemon.restartAs(projectRoot);
    for (const name of ["old", "old-task"]) await answers(pidOf(name), remotePage, node);
    await learnsRoute(1500);
  });

  it("tells the user that the host is IPv6-only, without failing", async () => {
    const { Problems, Notes = [] } = await examine();
    assert.deepEqual(Problems, []);
    assert.match(Notes.map(({ Problem }) => Problem).join(), /this host is IPv6-only/);
  });

  it("lets containers on all kinds of networks connect by name, and try IPv6 first", async () => {
    await skep(daemon, "network", "create", "-d", "bridge", "own");
    await skep(daemon, "network", "create", "-d", "bridge", "--ipv6", "dual");
    await skep(daemon, "network", "create", "--attachable", "wide");
    for (const name of ["bridge", "own", "dual", "wide"]) {
      await start(`on-${name}`, name);
      const run = (script: string) => docker(daemon, "exec", `on-${name}`, "sh", "-c", script);
      assert.equal((await run(askPeer("www.test"))).trim(), node, name);
      assert.equal(
        (await run("/usr/bin/getent ahosts dual.test")).split(" ")[0],
        remoteAddress,
        name,
      );
    }
    await answers(pidOf("on-own"), `${node}:8080`, "old");
  });

  it("still sends IPv6 clients straight to a task on a network with IPv6", async () => {
    await skep(daemon, "network", "create", "--ipv6", "dual-wide");
    await startTask("dual-task", "--network=dual-wide", "-p", "published=8082,target=80,mode=host");
    await answers(pidOf("dual-task"), remotePage, node);
    await answers(router, `${node}:8082/cgi-bin/peer`, `[${globalAddress(router)}]`);
  });

  it("gives tasks a name's addresses in the host's order, and still those of services", async () => {
    await startTask("wide-task", "--network=wide");
    for (const name of ["old-task", "wide-task", "dual-task"]) {
      assert.equal(await firstAddress(name, "dual.test"), remoteAddress, name);
      assert.equal(await firstAddress(name, "private.test"), "fd00:99::1", name);
      // musl and Go sort in other ways than glibc, so they must not see the IPv4 address at all.
      assert.equal(await lookUpOnce(pidOf(name), "private.test"), undefined, name);
      assert.equal(await lookUpOnce(pidOf(name), "dual.test"), "192.0.2.99", name);
    }
    assert.match(await firstAddress("wide-task", "wide-task"), /^10\./);
    await shell(daemon.host, "ip route add 192.0.2.0/24 dev eth0");
    assert.equal(await lookUpOnce(pidOf("wide-task"), "private.test"), "192.0.2.99");
    await shell(daemon.host, "ip route del 192.0.2.0/24");
  });

  it("follows a container to another network", async () => {
    await start("moving", "bridge");
    await docker(daemon, "network", "connect", "own", "moving");
    await docker(daemon, "network", "disconnect", "bridge", "moving");
    await answers(pidOf("moving"), remotePage, node);
  });

  it("keeps internal networks closed, and leaves IPv6 off where a container has turned it off", async () => {
    await skep(daemon, "network", "create", "-d", "bridge", "--internal", "closed");
    await skep(daemon, "network", "create", "--internal", "closed-wide");
    await start("inside", "closed");
    await startTask("inside-task", "--network=closed-wide");
    await start("off", "own", { Sysctls: { "net.ipv6.conf.eth0.disable_ipv6": "1" } });
    await examine();
    for (const name of ["inside", "inside-task", "off"]) {
      assert.equal(await shell(pidOf(name), "ip -6 address show scope global"), "", name);
      assert.ok(await isClosed(pidOf(name), remotePage), name);
    }
  });

  it("lets neither other hosts nor other networks connect to an outbound address", async () => {
    await startTask("new-task");
    await shell(router, `ip route add ${outboundSubnet} via ${globalAddress(daemon.host)}`);
    for (const name of ["on-own", "old-task"]) {
      const target = `[${await outboundAddressOf(name)}]`;
      // The host itself reaches the server, which shows that it listens there.
      await answers(daemon.host, target, name);
      const clients = [router, pidOf("on-bridge"), pidOf("on-dual"), pidOf("new-task")];
      const closed = await Promise.all(clients.map((client) => isClosed(client, target)));
      assert.deepEqual(closed, [true, true, true, true], name);
    }
  });

  it("marks what containers send to a VXLAN port with a source port that all nodes refuse", async () => {
    // One process is the server on the router and the client in the container, so neither has to wait for the other.
    const script = `import ctypes, os, socket
socket.setdefaulttimeout(30)
receiver = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
receiver.bind(("${remoteAddress}", 4789))
assert ctypes.CDLL(None).setns(os.open("/proc/${pidOf("old-task")}/ns/net", os.O_RDONLY), 0) == 0
socket.socket(socket.AF_INET6, socket.SOCK_DGRAM).sendto(b"hello", ("${remoteAddress}", 4789))
print(receiver.recvfrom(99)[1][1] < 1024)`;
    assert.equal(await router.exec(["python3", "-c", script]), "True\n");
  });

  it("restores its rules after a flush", async () => {
    await shell(daemon.host, "nft flush ruleset");
    await answers(pidOf("on-own"), remotePage, node);
  });

  it("names the port that an IPv6 firewall closes, with a command that opens it", async () => {
    const rules = "chain in { type filter hook input priority 0; tcp dport 2377 drop; }";
    await daemon.host.exec(["nft", "-f", "-"], `table ip6 own {\n${rules}\n}\n`);
    const [problem] = (await examine()).Problems;
    assert.match(problem?.Problem ?? "", /"ip6 own in" refuses 2377\/tcp/);
    await shell(daemon.host, must(problem, "a problem").Remedy);
    assert.deepEqual((await examine()).Problems, []);
  });

  it("stays IPv6-only with a private IPv4 network, which containers reach too", async () => {
    for (const host of [daemon.host, router])
      await shell(host, `ip address add ${host.ip}/24 dev eth0`);
    await examine();
    await answers(pidOf("on-own"), remotePage, node);
    await answers(pidOf("on-own"), `${router.ip}/cgi-bin/peer`, `[::ffff:${daemon.host.ip}]`);
  });

  it("removes the outbound addresses when the host gets an IPv4 default route", async () => {
    await shell(daemon.host, `ip route add default via ${router.ip}`);
    await start("vpn", "own", { CapAdd: ["NET_ADMIN"] });
    for (const name of ["vpn", "on-own", "old-task"]) {
      const listing = "ip -6 address show scope global; ip -6 route show default";
      assert.equal(await shell(pidOf(name), listing), "", name);
    }
    await answers(pidOf("on-dual"), remotePage, node);
    assert.doesNotMatch(JSON.stringify(await examine()), /IPv6-only/);
    assert.doesNotMatch(await shell(daemon.host, "nft list tables"), /outbound/);
    assert.equal(await shell(daemon.host, `ip -6 route show root ${outboundSubnet}`), "");
  });

  it("still resolves names on the default bridge with the IPv6 name server", async () => {
    await start("later", "bridge");
    for (const name of ["on-bridge", "later"]) {
      const found = await docker(daemon, "exec", name, "/usr/bin/getent", "hosts", "www.test");
      assert.equal(found.split(" ")[0], remoteAddress, name);
    }
  });

  it("is not misled by routes that discard the addresses for documentation", async () => {
    for (const type of ["blackhole", "unreachable", "prohibit"]) {
      await shell(daemon.host, `ip route replace ${type} 203.0.113.0/24`);
      assert.doesNotMatch(JSON.stringify(await examine()), /IPv6-only/, type);
    }
    // The next test shows that the host becomes IPv6-only with both routes in place.
    await shell(daemon.host, "ip route add blackhole 2001:db8:ffff::/48");
  });

  it("adds them by itself when that route is lost, except in running containers with NET_ADMIN", async () => {
    await shell(daemon.host, "ip -4 route del default");
    for (const name of ["on-own", "old-task"]) {
      await until(
        `a route for ${name}`,
        120_000,
        async () => !(await isClosed(pidOf(name), remotePage)),
      );
    }
    await examine();
    assert.ok(await isClosed(pidOf("vpn"), remotePage));
    await docker(daemon, "restart", "-t0", "vpn");
    await answers((await inspect(daemon, "vpn")).State.Pid, remotePage, node);
  });

  it("keeps containers connected without a daemon, and their ports published under the previous release", async () => {
    await daemon.stop();
    await answers(pidOf("old"), remotePage, node);
    await daemon.restartAs(previous);
    await answers(router, `${node}:8080`, "old");
    await answers(router, `${node}:8081`, "old-task");
    assert.equal((await inspect(daemon, "old")).State.Pid, pidOf("old"));
    assert.ok(await isClosed(router, `[${await outboundAddressOf("old")}]`));
  });

  /** The doctor also repairs outbound IPv6, so that a test need not wait for the next repair. */
  function examine(): Promise<HostReportJson> {
    return getJson(daemon, "/system/doctor", 120_000);
  }

  async function start(name: string, networkName: string, hostConfig = {}): Promise<void> {
    pids.set(name, await runPeer(daemon, name, { [networkName]: {} }, hostConfig));
  }

  async function startTask(name: string, ...flags: string[]): Promise<void> {
    const names = [`--name=${name}`, `--hostname=${name}`];
    await skep(daemon, "service", "create", "-d", ...names, ...flags, peerImage);
    const filter = `--filter=label=com.docker.swarm.service.name=${name}`;
    const id = await until(
      `a task of ${name}`,
      90_000,
      async () => {
        return (await docker(daemon, "ps", "-q", filter)).trim() || undefined;
      },
      200,
    );
    pids.set(name, (await inspect(daemon, id)).State.Pid);
  }

  async function firstAddress(service: string, name: string): Promise<string> {
    const found = await skep(daemon, "service", "exec", service, "/usr/bin/getent", "ahosts", name);
    return found.split(" ")[0] ?? "";
  }

  async function outboundAddressOf(name: string): Promise<string> {
    const route = await shell(pidOf(name), "ip -4 route get 192.0.2.99");
    return outboundAddress(must(/src (\S+)/.exec(route)?.[1], route));
  }

  function learnsRoute(mtu: number): Promise<boolean> {
    return until("an advertised route", 30_000, async () => {
      await advertiseRouter(router, { ...daemon.host, ipv6: globalAddress(daemon.host) }, mtu);
      return (await shell(daemon.host, "ip -6 route show default")).includes(`mtu ${mtu}`);
    });
  }
});
