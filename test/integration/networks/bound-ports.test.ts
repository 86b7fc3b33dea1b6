import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import {
  getJson,
  joinSwarm,
  serviceOf,
  skep,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { createHosts, type TestHost, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { call } from "../../support/cluster/troubled-nodes.ts";
import { buildTestImage } from "../../support/images/test-image.ts";
import {
  answers,
  inspect,
  isClosed,
  peerImage,
  runPeer,
  shell,
} from "../../support/networks/dual-stack-hosts.ts";
import { until } from "../../support/until.ts";

const cmd = [
  "/bin/sh",
  "-c",
  "mkdir /www; hostname > /www/index.html; exec httpd -f -p 80 -h /www",
];

const stack = (dbPorts: string, dbLabels = "{}") => `version: "3.8"
services:
  db:
    image: ${peerImage}
    hostname: db
    stop_grace_period: 1ms
    ports: ${dbPorts}
    deploy: { labels: ${dbLabels} }
`;
const others = `
  inner:
    image: ${peerImage}
    hostname: inner
    ports:
      - { host_ip: 192.0.2.0/24, published: 5432, target: 80 }
      - "[2001:db8::/64]:5432:80"
  local:
    image: ${peerImage}
    hostname: local
    ports:
      - { host_ip: 192.0.2.2, published: 6000, target: 80, mode: host }
      - { host_ip: "::1", published: 6000, target: 80, mode: host }
`;

// The tests build on each other. Each host has a second address of each family, in 192.0.2.0/24 and 2001:db8::/64.
describe("integration: ports that are bound to addresses", function () {
  this.timeout(120_000);
  let network: TestNetwork;
  let manager: TestDaemon;
  let worker: TestDaemon;
  let outside: TestHost;
  let file: string;

  before(async () => {
    network = await createHosts(3, { ipv6: true });
    for (const [index, host] of network.hosts.entries()) {
      const add = `ip addr add 192.0.2.${index + 1}/24 dev eth0`;
      await shell(host, `${add}; ip addr add 2001:db8::${index + 1}/64 dev eth0 nodad`);
    }
    manager = new TestDaemon(must(network.hosts[0], "a host"));
    worker = new TestDaemon(must(network.hosts[1], "a host"));
    outside = must(network.hosts[2], "a host");
    const image = await buildTestImage({ tag: peerImage, cmd });
    await Promise.all(
      [manager, worker].map(async (daemon) => {
        await daemon.start();
        await call(daemon, "POST", "/images/load?quiet=1", image);
      }),
    );
    await skep(manager, "swarm", "init", "--advertise-addr", manager.host.ip);
    await joinSwarm(worker, "worker", manager);
    file = join(manager.host.stateDir, "stack.yml");
    writeFileSync(file, stack('["127.0.0.1:5432:80", "[::1]:5432:80"]') + others);
    const { stderr, exitCode } = await manager.skep("stack", "deploy", "-d", "-c", file, "s");
    assert.deepEqual({ stderr, exitCode }, { stderr: "", exitCode: 0 });
  });
  after(() => network?.destroy());

  // Effect of service: Ports[].HostIP
  // Effect of compose: ports[].host_ip
  it("serves a port on loopback of every node, and nowhere else", async () => {
    for (const { host } of [manager, worker]) {
      for (const address of ["127.0.0.1", "[::1]"]) await answers(host, `${address}:5432`, "db");
      for (const address of [host.ip, `[${host.ipv6}]`]) await closed(outside, `${address}:5432`);
      await closed(host, `${host.ip}:5432`);
    }
  });

  it("serves the same port of another service on each node's address in a subnet", async () => {
    for (const address of ["192.0.2.1", "192.0.2.2", "[2001:db8::1]", "[2001:db8::2]"]) {
      await answers(outside, `${address}:5432`, "inner");
    }
    await closed(manager.host, "192.0.2.3:5432");
  });

  it("runs a task with a host-mode port on the node that has the address", async () => {
    await answers(outside, "192.0.2.2:6000", "local");
    await answers(worker.host, "[::1]:6000", "local");
    for (const address of [worker.host.ip, "192.0.2.1", "[2001:db8::2]"]) {
      await closed(outside, `${address}:6000`);
    }
    assert.match(await skep(manager, "service", "ps", "s_local"), /192\.0\.2\.2:6000->80\/tcp/);
  });

  it("shows the addresses, and finds no difference to the file", async () => {
    const shown = /127\.0\.0\.1:5432->80\/tcp, \[::1\]:5432->80\/tcp/;
    assert.match(await skep(manager, "service", "ls"), shown);
    assert.doesNotMatch(await skep(manager, "stack", "diff", "-c", file, "s"), /Ports/);
  });

  it("refuses services and containers only where their addresses overlap", async () => {
    for (const HostIP of ["", "0.0.0.0", "127.0.0.0/8", "192.0.2.1"]) {
      const { status, body } = await manager.api("POST", "/services/create", {
        Name: "clash",
        TaskTemplate: { ContainerSpec: { Image: peerImage } },
        EndpointSpec: { Ports: [{ PublishedPort: 5432, TargetPort: 80, HostIP }] },
      });
      assert.equal(status, 400);
      assert.match(JSON.stringify(body), /already in use by service 's_(db|inner)'/);
    }
    const on = (HostIp: string) => ({ PortBindings: { "80/tcp": [{ HostIp, HostPort: "5432" }] } });
    await assert.rejects(runPeer(manager, "taken", { bridge: {} }, on("127.0.0.1")), /allocated/);
    await runPeer(manager, "beside", { bridge: {} }, on("127.0.0.2"));
    await answers(manager.host, "127.0.0.2:5432", "beside");
  });

  it("binds UDP ports, and those that the kernel forwards with the client's address", async () => {
    await call(manager, "POST", "/networks/create", {
      Name: "six",
      Driver: "overlay",
      EnableIPv6: true,
    });
    const ports = [
      "192.0.2.1:7000:7/udp",
      "host_ip=192.0.2.0/24,published=7001,target=7,protocol=udp,source=keep",
      "host_ip=2001:db8::/64,published=7002,target=7,protocol=udp,mode=host",
    ];
    const flags = [
      "--network",
      "six",
      "--constraint",
      "node.role==manager",
      ...ports.flatMap((port) => ["-p", port]),
    ];
    await skep(
      manager,
      "service",
      "create",
      "-d",
      "--name",
      "peer",
      ...flags,
      "-p",
      "7003:80",
      "--hostname",
      "peer",
      peerImage,
    );
    await answers(manager.host, "127.0.0.1:7003", "peer");
    const containers = await getJson<{ Id: string; Names: string[] }[]>(
      manager,
      "/containers/json",
    );
    const task = must(
      containers.find(({ Names }) => Names[0]?.startsWith("/peer.")),
      "the task",
    );
    const { Pid } = (await inspect(manager, task.Id)).State;
    // One process is the client on the other host and the server in the task. It prints the source of each datagram.
    const script = `import ctypes, os, socket
sender = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
assert ctypes.CDLL(None).setns(os.open("/proc/${Pid}/ns/net", os.O_RDONLY), 0) == 0
receiver = socket.socket(socket.AF_INET6, socket.SOCK_DGRAM)
receiver.bind(("::", 7))
receiver.settimeout(20)
for port in 7000, 7001, 7002:
  for ip in "::ffff:${manager.host.ip}", "${manager.host.ipv6}": sender.sendto(b"wrong", (ip, port))
for to in ("::ffff:192.0.2.1", 7000), ("::ffff:192.0.2.1", 7001), ("2001:db8::1", 7002):
  sender.sendto(b"right", to)
  data, source = receiver.recvfrom(99)
  print(data.decode(), source[0])`;
    assert.match(
      await outside.exec(["python3", "-c", script]),
      /^right ::ffff:10\.255\.\S+\nright ::ffff:192\.0\.2\.3\nright 2001:db8::3\n$/,
    );
  });

  it("keeps the addresses and the tasks when Docker's CLI updates or deploys the service", async () => {
    const before = await portsOfDb();
    const tasks = (await tasksOf(manager, "s_db")).map(({ ID }) => ID);
    const updated = await manager.docker("service", "update", "-d", "--label-add", "a=b", "s_db");
    assert.match(updated.stderr, /keep their addresses.*127\.0\.0\.1:5432\/tcp/);
    assert.deepEqual(await portsOfDb(), before);
    assert.deepEqual(
      (await tasksOf(manager, "s_db")).map(({ ID }) => ID),
      tasks,
    );
    await dockerDeploy(stack('["127.0.0.1:5432:80"]'));
    assert.deepEqual(await portsOfDb(), before);
  });

  it("takes the address from the label for Docker's CLI, and opens a port for skep", async () => {
    await dockerDeploy(stack('["5433:80"]', '{ skep.host-ip: "192.0.2.1:5433" }'));
    await answers(outside, "192.0.2.1:5433", "db");
    await closed(outside, `${manager.host.ip}:5433`);
    const open = ["--label-rm", "skep.host-ip", "--publish-add", "5433:80"];
    await skep(manager, "service", "update", "-d", ...open, "s_db");
    await answers(outside, `${manager.host.ip}:5433`, "db");
  });

  it("does not serve a loopback port to a neighbour that routes 127.0.0.1 to the node", async () => {
    await skep(manager, "service", "update", "-d", "--publish-add", "127.0.0.1:5433:80", "s_db");
    await until("the port to close", 30_000, () => isClosed(outside, `${manager.host.ip}:5433`));
    await answers(manager.host, "127.0.0.1:5433", "db");
    await shell(
      outside,
      `ip addr del 127.0.0.1/8 dev lo; echo 1 > /proc/sys/net/ipv4/conf/eth0/route_localnet
      ip route add 127.0.0.1 via ${manager.host.ip}`,
    );
    await assert.rejects(shell(outside, "busybox nc -w 1 127.0.0.1 5433 </dev/null"));
  });

  async function portsOfDb(): Promise<unknown> {
    return (await serviceOf(manager, "s_db")).Spec.EndpointSpec?.Ports;
  }

  async function dockerDeploy(text: string): Promise<void> {
    writeFileSync(file, text);
    const args = ["stack", "deploy", "--resolve-image", "never", "-c", file, "s"];
    const { exitCode, stderr } = await manager.docker(...args);
    assert.equal(exitCode, 0, stderr);
  }
});

async function closed(from: TestHost, address: string): Promise<void> {
  assert.ok(await isClosed(from, address), `${address} answers ${from.name}`);
}
