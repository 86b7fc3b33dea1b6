import assert from "node:assert/strict";
import type { HostReportJson } from "../../../src/api/wire/host-report.ts";
import { must } from "../../../src/base/assert.ts";
import {
  docker,
  getJson,
  httpGet,
  nodesOf,
  pidsOf,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

const image = {
  tag: "web:1",
  cmd: ["sh", "-c", "hostname >/www/index.html; exec httpd -f -h /www"],
};
const waitMs = 40_000;

describe("nodes that joined without --advertise-addr, and whose hosts get other addresses", function () {
  this.timeout(120_000);
  let cluster: TestCluster;
  const ips = new Map<TestDaemon, string>();
  const node = (at: number) => must(cluster.spares[at], "a node");
  const ipOf = (daemon: TestDaemon) => ips.get(daemon) ?? daemon.host.ip;

  before(async () => {
    cluster = await TestCluster.create({ managers: 0, spares: 3, images: [image] });
    await docker(node(0), "swarm", "init", "--dispatcher-heartbeat", "20s");
    await Promise.all([join(node(1)), join(node(2))]);
    const create = "service create -d --no-resolve-image --name web --mode global -p 8080:80";
    await docker(node(0), ...create.split(" "), "--hostname", "{{.Node.Hostname}}", image.tag);
    await cluster.converged("web", 3, { by: node(0) });
  });

  after(async () => {
    await cluster?.destroy();
  });

  it("heal as a worker, whose task keeps running", async () => {
    const tasks = async () => pidsOf(await cluster.containersOf("web", cluster.spares));
    const before = await tasks();
    await moveWhileStopped(node(1));
    await untilMeshWorks(node(1));
    assert.deepEqual(await tasks(), before);
  });

  it("heal as the only manager, whose doctor says how the workers find it", async () => {
    await moveWhileStopped(node(0));
    await until(
      "the doctor's advice",
      waitMs,
      async () => {
        const { Problems } = await getJson<HostReportJson>(node(0), "/system/doctor");
        return Problems.some(({ Remedy }) => Remedy.includes("join-token worker"));
      },
      1000,
    );
    await Promise.all([join(node(1)), join(node(2))]);
    await untilMeshWorks(node(0));
  });

  it("heal as one of three managers, while the daemon runs", async () => {
    await docker(node(0), "node", "promote", "h2", "h3");
    const reachable = (ip: string) => async () => {
      const managers = (await nodesOf(node(0))).flatMap(({ ManagerStatus }) =>
        ManagerStatus?.Reachability === "reachable" ? ManagerStatus.Addr : [],
      );
      return managers.length === 3 && managers.includes(`${ip}:2377`);
    };
    await until("three managers", waitMs, reachable(ipOf(node(1))));
    await move(node(2));
    await until("the manager at its new address", waitMs, reachable(ipOf(node(2))));
    await untilMeshWorks(node(2));
  });

  async function join(daemon: TestDaemon): Promise<void> {
    const { JoinTokens } = await getJson<{ JoinTokens: { Worker: string } }>(node(0), "/swarm");
    await docker(daemon, "swarm", "join", "--token", JoinTokens.Worker, `${ipOf(node(0))}:2377`);
  }

  async function move(daemon: TestDaemon): Promise<void> {
    const ip = daemon.host.ip.replace(/\d$/, "10$&");
    await daemon.host.exec(["sh", "-ec", `ip -4 addr flush eth0; ip addr add ${ip}/24 dev eth0`]);
    ips.set(daemon, ip);
  }

  async function moveWhileStopped(daemon: TestDaemon): Promise<void> {
    await daemon.stop();
    await move(daemon);
    await daemon.start();
  }

  /** Waits until the node's published port leads to the tasks of all nodes. */
  async function untilMeshWorks(daemon: TestDaemon): Promise<void> {
    const seen = new Set<string>();
    await until("the tasks of all nodes", waitMs, async () => {
      await httpGet(daemon.host, `http://${ipOf(daemon)}:8080/`).then(
        (name) => seen.add(name),
        () => {},
      );
      return seen.size === 3;
    });
  }
});
