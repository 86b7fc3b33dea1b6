import assert from "node:assert/strict";
import type { NetworkJson } from "../../../src/api/wire/network.ts";
import { must } from "../../../src/base/assert.ts";
import { addressOf } from "../../../src/base/ip.ts";
import { getJson, serviceOf, skep, tasksOf } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { call } from "../../support/cluster/troubled-nodes.ts";
import {
  advertiseRouter,
  answers,
  inspect,
  peerImage,
  runPeer,
  shell,
  startDualStackHosts,
} from "../../support/networks/dual-stack-hosts.ts";
import { withNameServer } from "../../support/networks/name-server.ts";
import { until } from "../../support/until.ts";

const settings = "/proc/sys/net/ipv6/conf";

// The tests build on each other.
describe("integration: IPv6, several subnets, macvlan and endpoint options", function () {
  this.timeout(180_000);
  let network: TestNetwork;
  let manager: TestDaemon;
  let worker: TestDaemon;
  let outside: TestHost;
  /** The IPv6 addresses of the manager and the outside host, in brackets. */
  let node6: string;
  let outside6: string;
  /** Process ids of containers on the dual-stack bridge and overlay. */
  let bridged: number;
  let guest: number;

  before(async () => {
    network = await createHosts(4, { ipv6: true });
    ({ manager, worker, outside } = await startDualStackHosts(network));
    [node6, outside6] = [`[${manager.host.ipv6}]`, `[${outside.ipv6}]`];
  });
  after(() => network?.destroy());

  it("publishes the port of an IPv4 container on [::], without IPv6 forwarding", async () => {
    await runPeer(manager, "plain", { bridge: {} }, publishing("8080"));
    await answers(outside, `${node6}:8080`, "plain");
    assert.deepEqual((await inspect(manager, "plain")).NetworkSettings.Ports["80/tcp"], [
      { HostIp: "0.0.0.0", HostPort: "8080" },
      { HostIp: "::", HostPort: "8080" },
    ]);
    assert.equal(await shell(manager.host, `cat ${settings}/all/forwarding`), "0");
    await runPeer(worker, "plain", { bridge: {} }, publishing("8080"));
    await answers(outside, `${worker.host.ip}:8080`, "plain");
  });

  it("relays datagrams and half-closed connections from IPv6 to IPv4", async () => {
    const binding = [{ HostIp: "::", HostPort: "7007" }];
    const pid = await runPeer(
      manager,
      "echo",
      { bridge: {} },
      { PortBindings: { "7/tcp": binding, "7/udp": binding } },
    );
    // One process is the server in the container and the client on the other host, so neither has to wait for the other.
    const script = `import ctypes, os, socket
socket.setdefaulttimeout(30)
caller, sender = socket.socket(socket.AF_INET6), socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
assert ctypes.CDLL(None).setns(os.open("/proc/${pid}/ns/net", os.O_RDONLY), 0) == 0
listener, receiver = socket.create_server(("", 7)), socket.socket(type=socket.SOCK_DGRAM)
receiver.bind(("", 7))
sender.sendto(b"datagram", ("${manager.host.ipv6}", 7007))
receiver.sendto(*receiver.recvfrom(99))
caller.connect(("${manager.host.ipv6}", 7007))
caller.sendall(b"stream")
caller.shutdown(socket.SHUT_WR)
with listener.accept()[0] as accepted: accepted.sendall(accepted.makefile("rb").read())
print(sender.recv(99).decode(), caller.makefile().read())`;
    assert.equal(await outside.exec(["python3", "-c", script]), "datagram stream\n");
  });

  it("keeps the host's router advertisements when the first network needs forwarding", async () => {
    const route = () => shell(manager.host, "ip -6 route show default");
    const learns = (mtu: number) =>
      until("an advertised route", 20_000, async () => {
        await advertiseRouter(outside, manager.host, mtu);
        return (await route()).includes(`mtu ${mtu}`);
      });
    await learns(1400);
    await createNetwork("six", { EnableIPv6: true }, "fd00:6::/64");
    assert.match(await route(), /via fe80::77 /);
    await learns(1500);
  });

  it("gives containers on a bridge IPv6 addresses, names, ports and a way out", async () => {
    await runPeer(manager, "fixed", { six: fixed6("FD00:6:0::50") }, publishing("8081"));
    bridged = await runPeer(manager, "bridged", { six: {} });
    assert.match(await lookup(bridged, "-type=aaaa fixed."), /Address: fd00:6::50/);
    assert.match(await lookup(bridged, "fd00:6::50"), /name = fixed\.six/);
    await answers(bridged, "[fd00:6::50]/cgi-bin/peer", "[fd00:6::2]");
    await answers(bridged, `${outside6}/cgi-bin/peer`, node6);
    await answers(outside, `${node6}:8081/cgi-bin/peer`, outside6);
    await answers(bridged, `${node6}:8081`, "fixed");
    await answers(manager.host, "[::1]:8081", "fixed");
  });

  it("routes nothing else, until the administrator turns forwarding on", async () => {
    const behind = must(network.hosts[3], "a fourth host");
    const configure = (ip: string) =>
      `echo 0 > ${settings}/back/accept_dad; ip addr add ${ip}/64 dev back nodad; ip link set back up`;
    await shell(
      manager.host,
      `ip link add back type veth peer name back netns ${behind.name}; ${configure("fd78::1")}`,
    );
    await shell(
      behind,
      `ip link set eth0 down; ${configure("fd78::4")}; ip route add ::/0 via fd78::1`,
    );
    await shell(outside, `ip route add fd00::/8 via ${manager.host.ipv6}`);
    await answers(behind, "[fd78::1]:8081", "fixed");
    await Promise.all(["fd78::4", "fd00:6::50"].map((ip) => assert.rejects(ping(outside, ip))));
    await shell(manager.host, `echo 1 > ${settings}/all/forwarding`);
    await answers(behind, `${outside6}/cgi-bin/peer`, "[fd78::4]");
    await shell(manager.host, `echo 0 > ${settings}/all/forwarding`);
    await answers(bridged, `${outside6}/cgi-bin/peer`, node6);
    await assert.rejects(ping(outside, "fd78::4"));
  });

  it("passes an IPv6 firewall that forwards nothing by default", async () => {
    await manager.host.exec(
      ["nft", "-f", "-"],
      "table ip6 own {\nchain pass { type filter hook forward priority 0; policy drop; }\n}\n",
    );
    await answers(bridged, `${outside6}/cgi-bin/peer`, node6);
  });

  it("balances both virtual IPs of a service over two nodes and several subnets", async () => {
    const subnets =
      "--subnet fd00:7::/64 --subnet 10.7.0.0/24 --subnet 10.8.0.0/24 --ip-range 10.7.0.2/31";
    await skep(manager, ...`network create --ipv6 --attachable ${subnets} wide`.split(" "));
    await createService("web", "wide", [
      { TargetPort: 80, PublishedPort: 8090 },
      { TargetPort: 80, PublishedPort: 8091, PublishMode: "host" },
    ]);
    const tasks = await runningTasks("web", 2);
    guest = await runPeer(manager, "guest", { wide: fixed6("fd00:7::99") });
    const virtualIps = (await serviceOf(manager, "web")).Endpoint.VirtualIPs?.map(({ Addr = "" }) =>
      addressOf(Addr),
    );
    assert.deepEqual(virtualIps?.slice(0, 2), ["10.7.0.2", "fd00:7::2"]);
    for (const { ID } of tasks) {
      await answers(guest, "10.7.0.2", ID);
      await answers(guest, "[fd00:7::2]", ID);
      await answers(outside, `${node6}:8090`, ID);
    }
    assert.match(await lookup(guest, "-type=aaaa web."), /Address: fd00:7::2/);
    assert.equal((await lookup(guest, "-type=aaaa tasks.web.")).match(/fd00:7::[34]/g)?.length, 2);
    assert.match(await lookup(guest, "fd00:7::2"), /name = web\.wide/);
  });

  it("connects the members of an overlay with the outside by IPv6", async () => {
    await answers(guest, `${outside6}/cgi-bin/peer`, node6);
    await answers((await taskOn(manager, "web")).State.Pid, `${outside6}/cgi-bin/peer`, node6);
    await answers(outside, `${node6}:8091/cgi-bin/peer`, outside6);
  });

  // Effect of container: IPv6Address, LinkLocalIPs, NAME.MacAddress, DriverOpts, GwPriority
  it("honours the options of an endpoint, and shows them for a stopped container", async () => {
    await createNetwork("first", {}, "10.9.0.0/24");
    const requested = {
      GwPriority: 1,
      MacAddress: "02:00:00:00:00:09",
      IPAMConfig: { IPv6Address: "fd00:6::60", LinkLocalIPs: ["fe80::60"] },
      DriverOpts: {
        "com.docker.network.endpoint.ifname": "eth0",
        "com.docker.network.endpoint.sysctls": "net.ipv4.conf.IFNAME.log_martians=1",
      },
    };
    const pid = await runPeer(manager, "tuned", { first: {}, six: requested });
    assert.match(await shell(pid, "ip route show default"), /via 172\..* dev eth0/);
    assert.match(await shell(pid, "ip addr show eth0"), /02:00:00:00:00:09.*fd00:6::60.*fe80::60/s);
    assert.equal(await shell(pid, "cat /proc/sys/net/ipv4/conf/eth0/log_martians"), "1");
    await call(manager, "POST", "/containers/tuned/stop?t=0");
    const shown = (await inspect(manager, "tuned")).NetworkSettings.Networks["six"];
    const { Id } = await getJson<NetworkJson>(manager, "/networks/six");
    assert.deepEqual(shown, { ...shown, ...requested, NetworkID: Id });
  });

  it("routes through the gateway bridge while an overlay has the highest priority", async () => {
    const endpoints = { first: { GwPriority: 1 }, wide: { GwPriority: 2 } };
    const pid = await runPeer(manager, "ranked", endpoints, publishing("8082"));
    const routesBy = async (name: string) => {
      const { IPAM } = await getJson<NetworkJson>(manager, `/networks/${name}`);
      assert.equal(
        (await shell(pid, "ip route show default")).split(" ")[2],
        IPAM.Config?.[0]?.Gateway,
      );
      await answers(outside, `${manager.host.ip}:8082`, "ranked");
    };
    await routesBy("docker_gwbridge6");
    assert.equal(
      (await inspect(manager, "ranked")).NetworkSettings.Networks["wide"]?.["GwPriority"],
      2,
    );
    await call(manager, "POST", "/networks/six/connect", {
      Container: "ranked",
      EndpointConfig: { GwPriority: 2 },
    });
    await routesBy("six");
    await call(manager, "POST", "/networks/six/disconnect", { Container: "ranked" });
    await routesBy("docker_gwbridge6");
  });

  it("asks a container's own name servers from its networks, by UDP and TCP", async () => {
    await createNetwork("closed", { Internal: true }, "10.11.0.0/24");
    const [remote, one, two] = await Promise.all([
      runPeer(manager, "asks-overlay", { wide: {} }, { Dns: ["fd00:7::99"] }),
      runPeer(
        manager,
        "asks-itself",
        { first: {} },
        { Dns: ["127.0.0.11", "::ffff:127.0.0.11", "127.0.0.1"] },
      ),
      runPeer(
        manager,
        "asks-inside",
        { closed: {} },
        { Dns: [outside.ip, "127.0.0.2", "127.0.0.1"] },
      ),
    ]);
    const cases = [
      { client: remote, pid: guest, listen: "fd00:7::99", answer: "192.0.2.1" },
      { client: one, pid: one, listen: "127.0.0.1", answer: "192.0.2.2" },
      { client: two, pid: two, listen: "127.0.0.1", answer: "192.0.2.3" },
    ];
    for (const { client, ...server } of cases) {
      await withNameServer(server, () => resolvesOutside(client, server.answer));
    }
  });

  it("asks a name server at the virtual IP of a service", async () => {
    const client = await runPeer(manager, "asks-service", { wide: {} }, { Dns: ["10.7.0.2"] });
    const serve = async (daemon: TestDaemon, use: () => Promise<void>) => {
      const { State, NetworkSettings } = await taskOn(daemon, "web");
      const listen = String(NetworkSettings.Networks["wide"]?.["IPAddress"]);
      await withNameServer({ pid: State.Pid, listen, answer: "192.0.2.4" }, use);
    };
    await serve(manager, () => serve(worker, () => resolvesOutside(client, "192.0.2.4")));
  });

  it("puts a container on the host's link by macvlan", async () => {
    await createNetwork(
      "lan",
      { Driver: "macvlan", EnableIPv6: true, Options: { parent: "eth0" } },
      "10.77.0.0/24",
      "fd77::/64",
    );
    await runPeer(manager, "direct", {
      lan: { IPAMConfig: { IPv4Address: "10.77.0.50", IPv6Address: "fd77::50" } },
    });
    await answers(outside, "10.77.0.50", "direct");
    await answers(outside, "[fd77::50]", "direct");
    await call(manager, "DELETE", "/containers/direct?force=1");
    await call(manager, "DELETE", "/networks/lan");
  });

  it("connects the containers of a macvlan network without a parent to each other", async () => {
    await createNetwork("island", { Driver: "macvlan" }, "10.10.0.0/24");
    await runPeer(manager, "one", { island: {} });
    await answers(await runPeer(manager, "two", { island: {} }), "10.10.0.2", "one");
  });

  it("runs a service on macvlan, with the configuration of each node", async () => {
    const configure = (daemon: TestDaemon, range: string) =>
      skep(
        daemon,
        ...`network create --config-only -o parent=eth0 --subnet 10.77.0.0/24 --gateway ${outside.ip} --ip-range ${range} part`.split(
          " ",
        ),
      );
    await configure(manager, "10.77.0.64/28");
    await createNetwork("shared", {
      Driver: "macvlan",
      Scope: "swarm",
      ConfigFrom: { Network: "part" },
    });
    await createService("near", "shared");
    await until("a task that lacks the configuration", 60_000, async () =>
      (await tasksOf(manager, "near")).some(({ Status }) =>
        Status.Err?.includes('"part" does not exist on this node'),
      ),
    );
    await configure(worker, "10.77.0.80/28");
    await runningTasks("near", 2);
    const { State, NetworkSettings } = await taskOn(worker, "near");
    assert.equal(NetworkSettings.Networks["shared"]?.["IPAddress"], "10.77.0.80");
    await answers(State.Pid, "10.77.0.64/cgi-bin/peer", "[::ffff:10.77.0.80]");
    await createService("beside", "shared");
    const hostnames = (await runningTasks("beside", 2)).map(({ ID }) => ID);
    const found = await Promise.any(hostnames.map((name) => lookup(State.Pid, `-type=a ${name}.`)));
    assert.match(found, /Address: 10\.77\.0\.81/);
  });

  it("refuses subnets and addresses in use, and leaves nothing behind", async () => {
    const state = async () => [
      await getJson(manager, "/networks"),
      await shell(manager.host, "ip -o link | wc -l"),
    ];
    const before = await state();
    await assert.rejects(createNetwork("bad", { EnableIPv6: true }, "fd77::/64"), /Pool overlaps/);
    await assert.rejects(
      createNetwork("bad", { Driver: "overlay", EnableIPv6: true }, "fd00:7::/80"),
      /overlaps with fd00:7::\/64 of network wide/,
    );
    await assert.rejects(runPeer(manager, "bad1", { six: fixed6("fd00:6::50") }), /already in use/);
    await assert.rejects(
      runPeer(manager, "bad2", { wide: fixed6("fd00:7:0::99") }),
      /already in use/,
    );
    await assert.rejects(runPeer(manager, "bad3", { part: {} }), /configuration-only/);
    const DriverOpts = { "com.docker.network.endpoint.sysctls": "net.ipv4.conf.IFNAME.nothing=1" };
    const body = { Container: "bridged", EndpointConfig: { GwPriority: 5, DriverOpts } };
    await assert.rejects(call(manager, "POST", "/networks/first/connect", body), /no parameter/);
    assert.match(await shell(bridged, "ip route show default"), /dev eth0/);
    assert.deepEqual(await state(), before);
  });

  it("refuses containers whose overlay network overlaps a bridge of their node", async () => {
    const overlay = { Driver: "overlay", Attachable: true };
    await createNetwork("twin", { ...overlay, EnableIPv6: true }, "fd00:6::/64");
    const overlap = /network twin \(fd00:6::\/64\) overlaps with network six \(fd00:6::\/64\)/;
    await assert.rejects(runPeer(manager, "bad4", { six: {}, twin: {} }), overlap);
    const addresses = await shell(bridged, "ip -o addr");
    const connect = call(manager, "POST", "/networks/twin/connect", { Container: "bridged" });
    await assert.rejects(connect, overlap);
    assert.equal(await shell(bridged, "ip -o addr"), addresses);

    await createNetwork("egress", overlay, "172.18.0.0/16");
    await createService("lost", "egress");
    await until("a rejected task", 60_000, async () =>
      (await tasksOf(manager, "lost")).some(({ Status }) =>
        /network egress \(172.18.0.0\/16\) overlaps with .* --bip/.test(Status.Err ?? ""),
      ),
    );
    await call(manager, "DELETE", "/services/lost");
  });

  it("keeps IPv6 up while the daemon is down, and adopts everything", async () => {
    await manager.stop("SIGKILL");
    await answers(outside, `${node6}:8081`, "fixed");
    await answers(guest, "[fd00:7::2]/cgi-bin/peer", "[fd00:7::99]");
    await manager.start();
    await answers(outside, `${node6}:8080`, "plain");
    await answers(outside, `${node6}:8090`, must((await runningTasks("web", 2))[0], "a task").ID);
    await answers(outside, "10.77.0.64/cgi-bin/peer", `[::ffff:${outside.ip}]`);
    await assert.rejects(call(manager, "DELETE", "/networks/part"), /in use by network shared/);
    await call(manager, "DELETE", "/services/near");
    await call(manager, "DELETE", "/services/beside");
    await until(
      "a free configuration",
      60_000,
      async () => (await manager.api("DELETE", "/networks/part")).status === 204,
    );
  });

  function createNetwork(Name: string, fields: object, ...subnets: string[]): Promise<unknown> {
    const IPAM = { Config: subnets.map((Subnet) => ({ Subnet })) };
    return call(manager, "POST", "/networks/create", { Name, IPAM, ...fields });
  }

  function createService(Name: string, Target: string, Ports: object[] = []): Promise<unknown> {
    return call(manager, "POST", "/services/create", {
      Name,
      Mode: { Global: {} },
      TaskTemplate: {
        ContainerSpec: { Image: peerImage, Hostname: "{{.Task.ID}}", StopSignal: "SIGKILL" },
        RestartPolicy: { Delay: 500_000_000 },
        Networks: [{ Target }],
      },
      EndpointSpec: { Ports },
    });
  }

  function runningTasks(service: string, count: number) {
    return until(`${count} tasks of ${service}`, 60_000, async () => {
      const tasks = await tasksOf(manager, service).catch(() => []);
      const running = tasks.filter(({ Status }) => Status.State === "running");
      return running.length === count && running;
    });
  }
});

async function taskOn(daemon: TestDaemon, service: string) {
  const filters = encodeURIComponent(
    JSON.stringify({ label: [`com.docker.swarm.service.name=${service}`] }),
  );
  const [first] = await getJson<{ Id: string }[]>(daemon, `/containers/json?filters=${filters}`);
  return await inspect(daemon, must(first, `a container of ${service}`).Id);
}

function publishing(HostPort: string): object {
  return { PortBindings: { "80/tcp": [{ HostPort }] } };
}

function fixed6(IPv6Address: string): object {
  return { IPAMConfig: { IPv6Address } };
}

function lookup(pid: number, question: string): Promise<string> {
  return shell(pid, `busybox nslookup ${question} 127.0.0.11`);
}

async function resolvesOutside(pid: number, want: string): Promise<void> {
  for (const name of ["udp.test.", "tcp.test."]) {
    const output = await until(`an answer for ${name}`, 30_000, () =>
      lookup(pid, `-type=a ${name}`).catch(() => undefined),
    );
    assert.ok(output.includes(`Address: ${want}`), output);
  }
}

function ping(from: TestHost, ip: string): Promise<string> {
  return shell(from, `busybox ping -c 1 -W 1 ${ip}`);
}
