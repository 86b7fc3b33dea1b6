import assert from "node:assert/strict";
import {
  existsSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import { release } from "node:os";
import { join } from "node:path";
import type { NetworkJson } from "../../../src/api/wire/network.ts";
import type { NodeJson } from "../../../src/api/wire/node.ts";
import { must } from "../../../src/base/assert.ts";
import { runCommand, tryCommand } from "../../../src/base/command.ts";
import { bindInNamespace } from "../../../src/base/kernel/namespace-socket.ts";
import { supportsFastPath } from "../../../src/overlay/fast-path/loaded-programs.ts";
import { getJson } from "../../support/cluster/test-cluster.ts";
import { binaries, TestDaemon } from "../../support/cluster/test-daemon.ts";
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

const cmd = ["/bin/sh", "-c", "hostname > /tmp/index.html; exec httpd -f -p 80 -h /tmp"];
const noMkdir = {
  defaultAction: "SCMP_ACT_ALLOW",
  syscalls: [{ names: ["mkdir", "mkdirat"], action: "SCMP_ACT_ERRNO" }],
};

// The tests build on each other: containers and a service run before the daemon gets its options.
describe("integration: the daemon's options", function () {
  this.timeout(120_000);
  let network: TestNetwork;
  let host: TestHost;
  let outside: TestHost;
  let daemon: TestDaemon;
  const pids = { db: 0, open: 0, linked: 0 };
  const path = (name: string) => join(host.stateDir, name);
  const publishing = (HostPort: string, HostIp = "") => ({
    PortBindings: { "80/tcp": [{ HostIp, HostPort }] },
  });

  before(async () => {
    network = await createHosts(2);
    [host, outside] = [must(network.hosts[0], "a host"), must(network.hosts[1], "a host")];
    await shell(host, "ip addr add 192.0.2.1/24 dev eth0");
    daemon = new TestDaemon(host, "skepd", ["-D", "--swarm-default-advertise-addr", "192.0.2.1"]);
    await daemon.start();
    await call(
      daemon,
      "POST",
      "/images/load?quiet=1",
      await buildTestImage({ tag: peerImage, cmd }),
    );
    await call(daemon, "POST", "/swarm/init", { ListenAddr: "0.0.0.0:2377" });
    await createService("web", 8080);
    pids.db = await runPeer(daemon, "db", { bridge: {} }, publishing("8081"));
    pids.open = await runPeer(daemon, "open", { bridge: {} }, publishing("8082", "0.0.0.0"));
    pids.linked = await runPeer(daemon, "linked", { bridge: {} }, { Links: ["db:db"] });
    await answers(outside, `${host.ip}:8080`, "web");
    await answers(pids.open, await addressOf("db"), "db");
  });
  after(() => network?.destroy());

  // Effect of dockerd: host, data-root, exec-root, pidfile, cgroup-parent, debug, swarm-default-advertise-addr
  it("put the daemon's files, cgroups and address where they say", async () => {
    assert.ok(existsSync(path("d/engine-id")) && existsSync(path("x/instance")));
    assert.equal(readFileSync(path("pid"), "utf8"), `${daemon.pid}\n`);
    assert.ok(readFileSync(`/proc/${pids.db}/cgroup`, "utf8").includes(host.cgroup));
    await daemon.api("GET", "/containers/missing/json");
    await until("a line for debugging", 10_000, async () =>
      readFileSync(daemon.logFile, "utf8").includes("request refused"),
    );
    assert.equal((await node()).Status.Addr, "192.0.2.1");
    assert.equal(hasBpfPrograms(), supportsFastPath(release()));
  });

  // Effect of dockerd: config-file, ip, icc, mtu
  it("reach the containers and services that run already", async () => {
    await restartWithOptions();
    for (const [port, name] of [
      [8080, "web"],
      [8081, "db"],
    ] as const) {
      await until(`port ${port} to close`, 20_000, () => isClosed(outside, `${host.ip}:${port}`));
      await answers(host, `127.0.0.1:${port}`, name);
    }
    await answers(outside, `${host.ip}:8082`, "open");
    assert.ok(await isClosed(pids.open, await addressOf("db")));
    await answers(pids.linked, await addressOf("db"), "db");
    assert.match(await shell(pids.db, "ip link show eth0"), /mtu 1400 /);
  });

  it("leave the services of a node open that had `ip` before it was in force", async () => {
    await daemon.stop();
    rmSync(path("d/ip-reach"));
    await daemon.start();
    await answers(outside, `${host.ip}:8080`, "web");
    assert.ok(await isClosed(outside, `${host.ip}:8081`));
    const wayOut = /--ip is in force only for the network bridge.*"(echo all > \S+)"/;
    await host.exec(["sh", "-c", must(wayOut.exec(await infoWarnings())?.[1], "the way out")]);
    await daemon.stop();
    await daemon.start();
    await until("the port to close", 20_000, () => isClosed(outside, `${host.ip}:8080`));
  });

  // Effect of dockerd: validate, help, version
  it("are reported by --validate, info and the doctor while they are not in force", async () => {
    const skepd = async (...args: string[]) => (await runCommand(binaries.skepd, args)).stdout;
    const validated = await skepd("--validate", "--config-file", path("daemon.json"));
    assert.doesNotMatch(validated, /configuration OK/);
    const warnings = await infoWarnings();
    for (const text of [validated, warnings, (await daemon.skep("system", "doctor")).stdout]) {
      assert.match(text, /--authorization-plugin of dockerd has no effect/);
      assert.match(text, /"mtu" is given more than once/);
    }
    assert.match(
      warnings,
      /--bip is not in force for tasks.*--bip is not in force for the network/,
    );
    assert.match(await skepd("--help"), /--no-new-privileges/);
    assert.match(await skepd("--version"), /^skepd \d/);
  });

  it("are not echoed when one is surplus, as the rest of an unquoted password is", async () => {
    const words = ["--validate", "--http-proxy", "http://me:pass", "word@proxy.test"];
    const { stderr } = await tryCommand(binaries.skepd, words);
    assert.match(stderr, /too many arguments/);
    assert.doesNotMatch(stderr, /word@/);
  });

  // Effect of dockerd: group, log-level, label, node-generic-resource, fast-path, userland-proxy
  it("set the socket's group, the log, the node's description and the ways of packets", async () => {
    assert.equal(statSync(daemon.socket).gid, 4321);
    assert.doesNotMatch(readFileSync(daemon.logFile, "utf8"), /"level":[23]0/);
    await until(
      "the label",
      20_000,
      async () => (await node()).Description?.Engine?.Labels?.["zone"] === "a",
    );
    assert.match(JSON.stringify((await node()).Description?.Resources), /"Kind":"SSD","Value":3/);
    assert.ok(!hasBpfPrograms());
    await assert.rejects(
      runPeer(daemon, "six", { bridge: {} }, publishing("8086", "::1")),
      /userland-proxy=false/,
    );
  });

  // Effect of dockerd: registry-mirror, insecure-registry, http-proxy, https-proxy, no-proxy
  it("lead pulls to mirrors and proxies", async () => {
    const seen: string[] = [];
    const server = createServer((request, response) => {
      seen.push(must(request.url, "a URL"));
      response.writeHead(404).end();
    }).on("connect", (request, socket) => {
      seen.push(`CONNECT ${request.url}`);
      socket.end("HTTP/1.1 403 Forbidden\r\n\r\n");
    });
    server.listen({ fd: bindInNamespace(`/run/netns/${host.name}`, "tcp", "192.0.2.1", 3128) });
    try {
      for (const image of ["app", "plain.test:5000/app"]) {
        await daemon.api("POST", `/images/create?fromImage=${image}&tag=1`);
      }
    } finally {
      server.close().closeAllConnections();
    }
    const wanted = ["/v2/", "http://mirror.test/v2/", "CONNECT ", "http://plain.test:5000/v2/"];
    const missing = wanted.filter((start) => !seen.some((line) => line.startsWith(start)));
    assert.deepEqual(missing, [], seen.join("\n"));
  });

  // Effect of dockerd: bip, default-address-pool
  it("move the bridges once they are unused, and hold on other bridges too", async () => {
    for (const name of ["linked", "db", "open"])
      await call(daemon, "DELETE", `/containers/${name}?force=1`);
    await call(daemon, "DELETE", "/services/web");
    await until("no sandbox", 30_000, async () => readdirSync(path("x/sandboxes")).length === 0);
    await restartWithOptions();
    assert.doesNotMatch(await infoWarnings(), /bip|hides/);
    const { IPAM } = await getJson<NetworkJson>(daemon, "/networks/bridge");
    assert.deepEqual(IPAM.Config?.[0], {
      Subnet: "10.66.0.0/24",
      IPRange: "10.66.0.0/25",
      Gateway: "10.66.0.1",
    });
    pids.db = await runPeer(
      daemon,
      "db",
      { bridge: {} },
      { ...publishing("8081", "0.0.0.0"), ExtraHosts: ["up:host-gateway"] },
    );
    assert.match(await shell(pids.db, "ip route"), /default via 10\.66\.0\.1 /);
    assert.match(JSON.stringify(await createService("app", 8090)), /on 127\.0\.0\.1 only/);
    await answers(host, "127.0.0.1:8090", "app");
    const task = (await inspect(daemon, await taskContainer())).State.Pid;
    assert.match(await shell(task, "ip route"), /default via 10\.66\.0\.129 /);
    assert.match(await shell(task, "ip link"), /mtu 1400 /);
    await answers(task, `${host.ip}:8081`, "db");
    await shell(pids.db, `busybox ping -c 1 -W 5 ${outside.ip}`);

    await call(daemon, "POST", "/networks/create", { Name: "own", Driver: "bridge" });
    const own = await runPeer(daemon, "own", { own: {} }, publishing("8083"));
    assert.match(await shell(own, "ip addr show eth0"), /mtu 1400 .*inet 10\.88\.0\.2\/26/s);
    await answers(host, "127.0.0.1:8083", "own");
    assert.ok(await isClosed(outside, `${host.ip}:8083`));
  });

  // Effect of dockerd: default-ulimit, seccomp-profile, no-new-privileges, host-gateway-ip, log-driver, dns
  it("are the defaults of containers and tasks, which may ask for something else", async () => {
    const script = `ulimit -Hn; grep NoNewPrivs /proc/1/status; mkdir /x 2>/dev/null && echo made
      grep up$ /etc/hosts; true`;
    const look = async (container: string) =>
      (await daemon.docker("exec", container, "sh", "-c", script)).stdout.split(/\s+/).join(" ");
    for (const container of ["db", await taskContainer()]) {
      assert.equal(await look(container), "600 NoNewPrivs: 1 192.0.2.9 up 2001:db8::9 up ");
    }
    await runPeer(
      daemon,
      "other",
      { bridge: {} },
      {
        Ulimits: [{ Name: "nofile", Soft: 700, Hard: 700 }],
        SecurityOpt: ["no-new-privileges=false", "seccomp=builtin"],
      },
    );
    assert.equal(await look("other"), "700 NoNewPrivs: 0 made ");
    const resolver = await daemon.docker("exec", "other", "cat", "/etc/resolv.conf");
    assert.match(resolver.stdout, /^nameserver 192\.0\.2\.53$/m);
    assert.match((await daemon.docker("logs", "db")).stderr, /does not support reading/);
  });

  it("end for running containers when they are removed", async () => {
    const neighbour = await runPeer(daemon, "neighbour", { bridge: {} }, publishing("8084"));
    await daemon.stop();
    daemon = new TestDaemon(host);
    await daemon.start();
    await answers(neighbour, await addressOf("db"), "db");
    assert.match(await shell(neighbour, "ip link show eth0"), /mtu 1500 /);
  });

  async function restartWithOptions(): Promise<void> {
    writeFileSync(path("seccomp.json"), JSON.stringify(noMkdir));
    const proxy = "http://192.0.2.1:3128";
    const json = JSON.stringify({
      ip: "127.0.0.1",
      icc: false,
      mtu: 1400,
      bip: "10.66.0.1/24",
      "default-address-pools": [{ base: "10.88.0.0/16", size: 26 }],
      "default-ulimits": { nofile: { Name: "nofile", Soft: 500, Hard: 600 } },
      "seccomp-profile": path("seccomp.json"),
      "no-new-privileges": true,
      "host-gateway-ips": ["192.0.2.9", "2001:db8::9"],
      "authorization-plugins": ["policy"],
      dns: ["192.0.2.53"],
      group: "4321",
      "log-level": "warn",
      "log-driver": "none",
      labels: ["zone=a"],
      "node-generic-resources": ["SSD=3"],
      "fast-path": false,
      "userland-proxy": false,
      "registry-mirrors": [proxy, "http://mirror.test"],
      "insecure-registries": ["plain.test:5000"],
      proxies: { "http-proxy": proxy, "https-proxy": proxy, "no-proxy": "192.0.2.1" },
    });
    writeFileSync(path("daemon.json"), json.replace("{", '{"mtu":9000,'));
    await daemon.stop();
    writeFileSync(daemon.logFile, "");
    daemon = new TestDaemon(host, "skepd", ["--config-file", path("daemon.json")]);
    await daemon.start();
  }

  async function createService(Name: string, PublishedPort: number): Promise<unknown> {
    const container = {
      Image: peerImage,
      Hostname: Name,
      Hosts: ["host-gateway up"],
      StopGracePeriod: 1e6,
    };
    const { status, body } = await daemon.api("POST", "/services/create", {
      Name,
      TaskTemplate: { ContainerSpec: container },
      EndpointSpec: { Ports: [{ PublishedPort, TargetPort: 80 }] },
    });
    assert.equal(status, 201, JSON.stringify(body));
    return body;
  }

  async function taskContainer(): Promise<string> {
    const all = await getJson<{ Id: string; Names: string[] }[]>(daemon, "/containers/json");
    return must(
      all.find(({ Names }) => Names[0]?.startsWith("/app.")),
      "the task",
    ).Id;
  }

  async function addressOf(name: string): Promise<string> {
    return String((await inspect(daemon, name)).NetworkSettings.Networks["bridge"]?.["IPAddress"]);
  }

  async function node(): Promise<NodeJson> {
    return must((await getJson<NodeJson[]>(daemon, "/nodes"))[0], "the node");
  }

  async function infoWarnings(): Promise<string> {
    return (await getJson<{ Warnings: string[] }>(daemon, "/info")).Warnings.join(" ");
  }

  function hasBpfPrograms(): boolean {
    const folder = `/proc/${daemon.pid}/fd`;
    return readdirSync(folder).some((fd) => {
      try {
        return readlinkSync(join(folder, fd)).includes("bpf");
      } catch {
        return false; // The file has been closed meanwhile.
      }
    });
  }
});
