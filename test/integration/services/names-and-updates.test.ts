import assert from "node:assert/strict";
import type { ChildProcess } from "node:child_process";
import { createSocket } from "node:dgram";
import { once } from "node:events";
import { closeSync, readFileSync, writeFileSync } from "node:fs";
import { Socket } from "node:net";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { bindInNamespace, socketInNamespace } from "../../../src/base/kernel/namespace-socket.ts";
import { withLength } from "../../../src/dns/wire.ts";
import {
  docker,
  failed,
  getJson,
  httpGet,
  serviceOf,
  skep,
  TestCluster,
  tasksOf,
} from "../../support/cluster/test-cluster.ts";
import { webImage } from "../../support/images/web-image.ts";
import { until } from "../../support/until.ts";

const waitMs = 60_000;

// An outside server that gives every name the address 192.0.2.7, and sends the query's OPT record back.
const nameServer = `
  const udp = require("dgram").createSocket("udp4");
  udp.on("message", (query, peer) => {
    const end = query.indexOf(0, 12) + 5;
    const record = Buffer.from("c00c000100010000003c0004c0000207", "hex");
    const answer = Buffer.concat([query.subarray(0, end), record, query.subarray(end)]);
    answer[2] |= 0x80;
    answer[7] = 1;
    udp.send(answer, peer.port, peer.address);
  });
  udp.bind(53, process.argv[1], () => console.log("ready"));`;

describe("names, the host's network and updates in stacks", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  let server: ChildProcess;
  const run = (command: string) => docker(cluster.first, ...command.split(" "));

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      images: [webImage("1")],
      daemonArgs: ["--dns", "127.0.0.1"],
    });
    const { host } = cluster.first;
    server = host.spawn(process.execPath, ["-e", nameServer, host.ip], { stdio: "pipe" });
    await once(must(server.stdout, "the server's output"), "data");
    await run("network create -d overlay --attachable dev");
    const file = join(host.stateDir, "stack.yml");
    writeFileSync(
      file,
      `version: "3.8"
networks: {dev: {external: true}, own: {}}
services:
  db:
    image: skep-web:1
    hostname: "{{.Service.Name}}-{{.Task.Slot}}"
    networks: [dev, own]
    dns: ["${host.ip}"]
    extra_hosts: ["machine:host-gateway"]
    healthcheck: {test: "true", interval: 1h, start_period: 1ms}
`,
    );
    await run(`stack deploy --resolve-image never -c ${file} a`);
    await skep(cluster.first, "stack", "deploy", "-c", file, "b");
    for (const name of ["a_db", "b_db"]) await cluster.converged(name, 1, { timeoutMs: waitMs });
  });

  after(async () => {
    server?.kill("SIGKILL");
    await cluster?.destroy();
  });

  async function pidOf(service: string): Promise<number> {
    return must((await cluster.containersOf(service))[0], `a container of ${service}`).pid;
  }

  async function resolves(pid: number, name: string, address: string | undefined): Promise<void> {
    const args = [
      `--net=/proc/${pid}/ns/net`,
      "busybox",
      "nslookup",
      "-type=a",
      `${name}.`,
      "127.0.0.11",
    ];
    await until(`${name} to be ${address} alone`, waitMs, async () => {
      const { stdout } = await tryCommand("nsenter", args);
      return stdout.match(/(?<=Address: )[\d.]+$/gm)?.join() === must(address, name).split("/")[0];
    });
  }

  it("resolves an alias to the own stack's service, and the hostnames of tasks", async () => {
    const { Id } = await getJson<{ Id: string }>(cluster.first, "/networks/dev");
    for (const service of ["a_db", "b_db"]) {
      const { Endpoint } = await serviceOf(cluster.first, service);
      const vip = (isShared: boolean) =>
        Endpoint.VirtualIPs?.find(({ NetworkID }) => (NetworkID === Id) === isShared)?.Addr;
      const [task] = await tasksOf(cluster.first, service);
      const address = task?.NetworksAttachments?.find(({ Network }) => Network.ID === Id)
        ?.Addresses?.[0];
      const pid = await pidOf(service);
      await resolves(pid, "db", vip(false));
      await resolves(pid, "db.dev", vip(true));
      await resolves(pid, "tasks.db.dev", address);
      await resolves(await pidOf("a_db"), `${service}-1.dev`, address);
    }
  });

  it("resolves the hostnames of containers on bridges and overlays", async () => {
    await run("network create near");
    await run("run -d --name one --hostname dbhost --domainname lan --network near skep-web:1");
    await run("network connect dev one");
    await run("run -d --name two --network near skep-web:1");
    const addressOn = async (network: string) =>
      (await run(`inspect -f {{.NetworkSettings.Networks.${network}.IPAddress}} one`)).trim();
    const neighbour = Number(await run("inspect -f {{.State.Pid}} two"));
    for (const name of ["dbhost", "dbhost.lan"]) {
      await resolves(neighbour, name, await addressOn("near"));
      await resolves(await pidOf("a_db"), name, await addressOn("dev"));
    }
  });

  const namespaces = async () =>
    [
      await pidOf("a_db"),
      Number(await run("inspect -f {{.State.Pid}} one")),
      Number(await run("inspect -f {{.State.Pid}} two")),
    ].map((pid) => `/proc/${pid}/ns/net`);

  it("leaves port 53 to the container's own name server", async () => {
    for (const path of await namespaces()) {
      const fds = (["udp", "tcp"] as const).map((kind) =>
        bindInNamespace(path, kind, "0.0.0.0", 53),
      );
      try {
        assert.deepEqual(await askOnce(path), [true, true]);
      } finally {
        for (const fd of fds) closeSync(fd);
      }
    }
  });

  it("answers the queries that were sent while no daemon ran", async () => {
    const paths = await namespaces();
    for (const signal of ["SIGKILL", "SIGTERM"] as const) {
      await cluster.first.stop(signal);
      const [, ...answers] = await Promise.all([cluster.first.start(), ...paths.map(askOnce)]);
      assert.deepEqual(answers.flat(), Array(6).fill(true));
    }
    await cluster.leader();
  });

  it("forwards all other names to the service's name server, with the OPT record", async () => {
    const pid = await pidOf("a_db");
    for (const name of ["nas", "example.dev"]) await resolves(pid, name, "192.0.2.7");
    const opt = "00002904d0000080000000";
    const client = `
      const udp = require("dgram").createSocket("udp4");
      udp.on("message", (answer) => udp.close(() => console.log(answer.toString("hex"))));
      udp.send(Buffer.from("000101000001000000000001036e61730000010001${opt}", "hex"), 53, "127.0.0.11");`;
    const { stdout } = await tryCommand("nsenter", [
      `--net=/proc/${pid}/ns/net`,
      process.execPath,
      "-e",
      client,
    ]);
    assert.ok(stdout.endsWith(`c0000207${opt}\n`), stdout);
  });

  it("runs a service on the host's network, which other tasks reach by host-gateway", async () => {
    const { first } = cluster;
    await run("service create -d --no-resolve-image --name proxy --network host skep-web:1");
    await cluster.converged("proxy", 1, { timeoutMs: waitMs });
    assert.equal(await httpGet(first.host, "http://127.0.0.1/"), "1\n");
    const pid = await pidOf("a_db");
    const gateway = /^(\S+)\tmachine$/m.exec(
      readFileSync(`/proc/${pid}/root/etc/hosts`, "utf8"),
    )?.[1];
    assert.equal(await httpGet(pid, `http://${must(gateway, "the gateway")}/`), "1\n");
    assert.match(await run("service inspect --pretty proxy"), /Networks: host/);
    for (const [flag, want] of [
      ["--network-add=dev", /cannot be combined/],
      ["--publish-add=81:80", /mode=host/],
    ] as const) {
      assert.match(
        failed(flag, await first.docker("service", "update", "-d", flag, "proxy")),
        want,
      );
    }
    await run("service update -d --network-rm host proxy");
    assert.deepEqual((await serviceOf(first, "proxy")).Spec.TaskTemplate.Networks ?? [], []);
  });

  it("takes the host's network from a stack file, and by this node's ID", async () => {
    const { first } = cluster;
    const file = join(first.host.stateDir, "host.yml");
    writeFileSync(
      file,
      `version: "3.8"
networks: {outside: {external: true, name: host}}
services: {exporter: {image: "skep-web:1", networks: [outside], deploy: {replicas: 0}}}
`,
    );
    await run(`stack deploy --resolve-image never -c ${file} c`);
    await skep(first, "stack", "deploy", "-c", file, "d");
    const { Id } = await getJson<{ Id: string }>(first, "/networks/host");
    await skep(
      first,
      ...`service create -d --name byid --replicas 0 --network ${Id} skep-web:1`.split(" "),
    );
    for (const name of ["c_exporter", "d_exporter", "byid"]) {
      assert.equal((await serviceOf(first, name)).Spec.TaskTemplate.Networks?.[0]?.Target, "host");
    }
  });

  it("keeps a task until its successor has a place, and then hands its port over", async () => {
    const { first } = cluster;
    const flags =
      "--update-order start-first --update-monitor 1s -p published=8080,target=80,mode=host";
    await run(`service create -d --no-resolve-image --name web ${flags} skep-web:1`);
    await cluster.converged("web", 1, { timeoutMs: waitMs });
    const url = `http://${first.host.ip}:8080/`;
    await run("service update -d --env-add VERSION=2 --constraint-add node.labels.disk==ssd web");
    await until("the reason in service ps", waitMs, async () =>
      /no suitable node.*constraint/.test(await run("service ps --no-trunc web")),
    );
    assert.equal(await httpGet(first.host, url), "1\n");
    await run("service update -d --constraint-rm node.labels.disk==ssd web");
    await until(
      "the end of the update",
      waitMs,
      async () => (await serviceOf(first, "web")).UpdateStatus?.State === "completed",
    );
    assert.equal(await httpGet(first.host, url), "2\n");
  });
});

/** Whether "dbhost" has an address by UDP and by TCP. No query is repeated. */
async function askOnce(namespacePath: string): Promise<boolean[]> {
  const query = Buffer.from("000101000001000000000000066462686f73740000010001", "hex");
  const udp = createSocket("udp4").bind({ fd: socketInNamespace(namespacePath, "udp", 4) });
  const tcp = new Socket({ fd: socketInNamespace(namespacePath, "tcp", 4) });
  try {
    udp.connect(53, "127.0.0.11", () => udp.send(query));
    tcp.connect(53, "127.0.0.11", () => tcp.write(withLength(query)));
    const signal = AbortSignal.timeout(waitMs);
    const [[datagram], [chunk]] = await Promise.all([
      once(udp, "message", { signal }),
      once(tcp, "data", { signal }),
    ]);
    return [datagram, chunk.subarray(2)].map((answer: Buffer) => answer.readUInt16BE(6) > 0);
  } finally {
    udp.close();
    tcp.destroy();
  }
}
