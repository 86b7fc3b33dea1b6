import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { createServer } from "node:net";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { bindInNamespace } from "../../../src/base/kernel/namespace-socket.ts";
import { docker, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { connectFrom } from "../../support/networks/connect-from.ts";
import { type End, udp } from "../../support/networks/isolation/frames.ts";
import { byGateway } from "../../support/networks/isolation/stack-paths.ts";
import {
  type IsolationHost,
  type Link,
  linksOf,
  type Path,
  wrongPaths,
} from "../../support/networks/isolation/try-paths.ts";
import { TwoStacks, taskOn } from "../../support/networks/isolation/two-stacks.ts";
import { until } from "../../support/until.ts";

const image = { tag: "idle:1", cmd: ["/bin/sleep", "3600"] };
const vxlanPort = 7789;
const timeoutMs = 20_000;

describe("the isolation rules between stacks", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  /** The manager has the fast path, and the worker has none. */
  let daemons: [TestDaemon, TestDaemon];
  let hosts: [IsolationHost, IsolationHost];
  let stacks: TwoStacks;
  /** Filled by the case of routers, and tried again after the restart. */
  let routers: () => Promise<string[]>;

  before(async () => {
    cluster = await TestCluster.create({ managers: 0, spares: 1, images: [image] });
    const manager = must(cluster.spares[0], "the manager");
    const worker = new TestDaemon(await cluster.network.addHost(), "skepd", ["--fast-path=false"]);
    daemons = [manager, worker];
    hosts = [isolationHost(manager), isolationHost(worker)];
    await worker.start();
    await docker(worker, "load", "-i", join(manager.host.stateDir, "image0.tar"));
    const init = `swarm init --encrypted=false --data-path-port ${vxlanPort} --dispatcher-heartbeat 60s`;
    const token = /SWMTKN\S+/.exec(await skep(manager, ...init.split(" ")))?.[0] ?? "";
    await docker(worker, "swarm", "join", "--token", token, `${manager.host.ip}:2377`);
    const sharedFlags = "--ipv6 --subnet fd00:98::/64";
    stacks = await TwoStacks.deploy({ hosts, image: image.tag, vxlanPort, sharedFlags, timeoutMs });
  });

  after(async () => {
    await cluster?.destroy();
  });

  it("close every path from one stack to the other", () => stacks.assertIsolated());

  it("close the VXLAN port at all addresses of the nodes, but not at other hosts", async () => {
    const outside = await cluster.network.addHost();
    const all = [...daemons.map(({ host }) => host), outside];
    for (const [at, host] of all.entries()) {
      const add = `ip addr add 10.77.0.10${at}/24 dev eth0; ip addr add fd77::10${at}/64 dev eth0 nodad`;
      await host.exec(["sh", "-ec", add]);
    }
    const { egress } = must(stacks.red[0], "a task");
    const plain = await run("early", "");
    const paths = all.flatMap(({ ip, name }, at) =>
      [ip, `10.77.0.10${at}`, `fd77::10${at}`].flatMap((to) => {
        const from = to.includes(":") ? { ...egress, ip: egress.ip6 } : egress;
        return [
          datagram(`${name} at ${to}`, at === 2, egress, from, byGateway(egress, to), vxlanPort),
          datagram(`another port at ${to}`, true, egress, from, byGateway(egress, to)),
        ];
      }),
    );
    const worker = byGateway(plain, hosts[1].ip);
    paths.push(datagram("from a local network", false, plain, plain, worker, vxlanPort), {
      name: "with the node's own VXLAN port as the source",
      isOpen: false,
      from: egress,
      send: (marker) => udp(egress, byGateway(egress, outside.ip), 7001, marker, vxlanPort),
    });
    const receivers = all.map(({ name }) => ({ host: hosts[0], namespace: `/run/netns/${name}` }));
    assert.deepEqual(await wrongPaths(paths, receivers, timeoutMs), []);
  });

  it("let only containers with NET_ADMIN send with other addresses, and not on ingress", async () => {
    const create = `service create -d --name vpn --network shared -p 7000:7000/udp --cap-add NET_ADMIN --stop-signal KILL --constraint node.role==manager --no-resolve-image ${image.tag}`;
    await docker(daemons[0], ...create.split(" "));
    await docker(daemons[0], "network", "create", "local");
    const [target, plain, router, helped, vpn] = await Promise.all([
      run("target", "--network local"),
      run("plain", "--network local"),
      run("router", "--network local --privileged"),
      run("helped", "--network local"),
      taskOn(hosts[0], "vpn", timeoutMs),
    ]);
    const sidecar = `run --rm --network container:helped --cap-add NET_ADMIN ${image.tag} true`;
    await docker(daemons[0], ...sidecar.split(" "));
    await docker(daemons[0], "network", "connect", "shared", "plain");
    const guest = must((await linksOf(plain))[1], "the link to the overlay");
    const blue = must(stacks.blue[1], "a task");
    const floating = (name: string, isOpen: boolean, link: Link, to: End) =>
      datagram(name, isOpen, link, { ...link, ip: link.ip.replace(/\d+$/, "240") }, to, 7000);
    const paths = [
      datagram("a container's own address", true, plain, plain, target),
      datagram("a guest's own address", true, guest, guest, blue.shared),
      floating("a container", false, plain, target),
      floating("a guest of an overlay", false, guest, blue.shared),
      floating("a privileged container", true, router, target),
      floating("a container that a sidecar has set up", true, helped, target),
      floating("a task with NET_ADMIN", true, vpn.shared, blue.shared),
      floating("the same on ingress", false, vpn.ingress, blue.ingress),
    ];
    routers = () => wrongPaths(paths, [target, blue], timeoutMs);
    assert.deepEqual(await routers(), []);
  });

  it("let real names hide the aliases of a stack", async () => {
    const addressesOf = async (container: string, name: string) =>
      (await docker(daemons[0], "exec", container, "nslookup", "-type=a", `${name}.`))
        .match(/10\.98\.\S+/g)
        ?.sort();
    const blue = stacks.blue.map(({ shared }) => shared.ip).sort();
    assert.deepEqual(await addressesOf("plain", "tasks.blue_app"), blue);
    const own = await docker(
      daemons[0],
      "inspect",
      "-f",
      "{{.NetworkSettings.Networks.shared.IPAddress}}",
      "plain",
    );
    assert.deepEqual(await addressesOf(must(stacks.blue[0], "a task").id, "plain"), [own.trim()]);
  });

  it("rise around running containers that have none, and keep their connections", async () => {
    const [red, blue] = [must(stacks.red[0], "a task"), must(stacks.blue[1], "a task")];
    await Promise.all(daemons.map((daemon) => daemon.stop()));
    for (const host of hosts) await host.run(removeIsolation(host));
    const server = createServer((socket) => socket.on("error", () => {}).pipe(socket));
    server.listen({ fd: bindInNamespace(blue.namespace, "tcp", "0.0.0.0", 7002) });
    const sockets = [blue.ingress, blue.shared].map(({ ip }) =>
      connectFrom(red.namespace, ip, 7002),
    );
    const echo = () =>
      Promise.all(sockets.map((socket) => socket.write("x") && once(socket, "data")));
    try {
      await echo();
      await Promise.all(daemons.map((daemon) => daemon.start()));
      for (const task of [...stacks.red, ...stacks.blue]) {
        await until("the task's rules", timeoutMs, async () =>
          (await task.host.run(`nsenter --net=${task.namespace} nft list ruleset`)).includes(
            "arrivals",
          ),
        );
      }
      await until(
        "the rules of the bridges",
        timeoutMs,
        async () => (await routers()).length === 0,
      );
      await stacks.assertIsolated();
      await echo();
    } finally {
      for (const socket of sockets) socket.destroy();
      server.close();
    }
  });

  it("stay on a worker without networks, and go when it leaves", async () => {
    await docker(daemons[0], "service", "rm", "vpn");
    await docker(daemons[0], "network", "disconnect", "shared", "plain");
    await stacks.remove();
    await until("the end of ingress", timeoutMs, async () => {
      return (await daemons[0].api("DELETE", "/networks/ingress")).status === 204;
    });
    const namespaces = join(hosts[1].execRoot, "netns");
    await until("a worker without networks", timeoutMs, () => readdirSync(namespaces).length === 0);
    assert.match(await hosts[1].run("nft list ruleset"), /udp dport 7789 iifname "sk\S+ drop/);
    await docker(daemons[1], "swarm", "leave");
    assert.doesNotMatch(await hosts[1].run("nft list tables"), /_wall|_sources/);
  });

  /** Starts a standalone container on the manager, and returns its first link. */
  async function run(name: string, flags: string): Promise<Link> {
    const command = `run -d --name ${name} ${flags} ${image.tag}`.split(/ +/);
    const id = (await docker(daemons[0], ...command)).trim();
    const namespace = join(hosts[0].execRoot, "netns-local", id);
    return must((await linksOf({ host: hosts[0], namespace }))[0], "a link");
  }
});

function datagram(
  name: string,
  isOpen: boolean,
  link: Link,
  from: End,
  to: End,
  port = 7001,
): Path {
  return { name, isOpen, from: link, send: (marker) => udp(from, to, port, marker) };
}

/** A script that leaves the kernel as a version without isolation rules would. */
function removeIsolation({ execRoot }: IsolationHost): string {
  const inside = readdirSync(join(execRoot, "netns")).map((name) => {
    const enter = `nsenter --net=${execRoot}/netns/${name}`;
    return name.startsWith("net-")
      ? `${enter} nft flush ruleset bridge; ${enter} ip link set br0 type bridge group_fwd_mask 0`
      : `${enter} nft 'flush chain ip skep arrivals; delete chain ip skep arrivals'`;
  });
  return `set -e
    nft list tables | grep -E '_(wall|sources)$' | sed 's/^/delete /' | nft -f -
    ${inside.join("\n")}`;
}

function isolationHost({ host, socket }: TestDaemon): IsolationHost {
  const run = (script: string) => host.exec(["bash", "-c", script]);
  return {
    name: host.name.slice(-2),
    ip: host.ip,
    socket,
    execRoot: join(host.stateDir, "x"),
    run,
  };
}
