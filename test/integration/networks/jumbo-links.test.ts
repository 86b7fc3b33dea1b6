import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { tryIn } from "../../../src/network/kernel/commands.ts";
import { listIpv4Links, listLinks } from "../../../src/network/kernel/list-links.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { bytesPerSecond, setMtu, setSwitchPort } from "../../support/networks/host-links.ts";
import { until } from "../../support/until.ts";

const waitMs = 90_000;

describe("nodes whose links have an MTU of 9001", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let manager: TestDaemon;
  let worker: TestDaemon;
  let replicas = 1;

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      workers: 1,
      images: [scriptImage],
      prepare: ({ host }) => setMtu(host, 9001),
      isPlain: true,
    });
    [manager, worker] = [cluster.first, must(cluster.workers[0], "a worker")];
    await skep(manager, ..."network create --driver=overlay back".split(" "));
    for (const role of ["manager", "worker"]) {
      const flags = `-d --name=${role} --constraint=node.role==${role} --network=back`;
      await skep(manager, ...`service create ${flags} ${scriptImage.tag} sleep 9999`.split(" "));
      await cluster.converged(role, 1, { timeoutMs: waitMs });
    }
    await untilCarries(8951);
  });

  after(() => cluster?.destroy());

  it("exchange little while they are idle", async () => {
    // The first interval may include the probes that were lost while the tasks started.
    await until(
      "a quiet interval",
      waitMs,
      async () => (await bytesPerSecond(worker.host, manager.host, 26)) < 3_000,
    );
  });

  const ip = (args: string) => manager.host.exec(["ip", ...args.split(" ")]);
  const address = (verb: string, link = "eth0") =>
    ip(`addr ${verb} ${manager.host.ip}/${link === "lo" ? 32 : 24} dev ${link}`);
  const faults = [
    {
      name: "has no carrier",
      set: (isUp: boolean) => setSwitchPort(manager.host, isUp ? "up" : "down"),
      mtuAtStart: 8951,
    },
    {
      name: "is down",
      set: (isUp: boolean) => ip(`link set eth0 ${isUp ? "up" : "down"}`),
      mtuAtStart: 8951,
    },
    {
      name: "has no address",
      set: (isUp: boolean) => address(isUp ? "add" : "del"),
      mtuAtStart: 1450,
    },
  ];
  for (const { name, set, mtuAtStart } of faults) {
    it(`start tasks while a link ${name}, also with a new daemon, and recover`, async () => {
      await set(false);
      await addTask(8951);
      await manager.stop();
      await manager.start();
      await cluster.leader();
      await addTask(mtuAtStart);
      await set(true);
      await untilCarries(8951);
      await until("the MTU of the ingress link", waitMs, async () =>
        (await listLinks(`/run/netns/${manager.host.name}`))
          .filter(({ master, linkinfo }) => !master && linkinfo?.info_kind === "veth")
          .every(({ mtu }) => mtu === 9001),
      );
    });
  }

  it("follow a change of the MTU", async () => {
    await setMtu(manager.host, 4000);
    await setMtu(worker.host, 4000);
    await untilCarries(3950);
  });

  it("work with an address on loopback", async () => {
    await address("add", "lo");
    await address("del");
    await ip(`route add ${worker.host.ip} dev eth0 src ${manager.host.ip}`);
    await addTask(1450);
    await untilCarries(1450);
  });

  async function addTask(mtu: number): Promise<void> {
    replicas += 1;
    await skep(manager, "service", "scale", "-d", `manager=${replicas}`);
    await cluster.converged("manager", replicas, { timeoutMs: waitMs });
    for (const link of await overlayLinks("manager")) assert.equal(link.mtu, mtu);
  }

  /** Waits until the manager's tasks have this MTU, and reach the worker's task with packets of that size. */
  async function untilCarries(mtu: number): Promise<void> {
    await until(
      `packets of ${mtu} bytes`,
      waitMs,
      async () => {
        const [target] = await overlayLinks("worker");
        const ping =
          `ping -c 1 -W 1 -s ${mtu - 28} ${must(target?.ip, "the task's address")}`.split(" ");
        for (const link of await overlayLinks("manager"))
          if (link.mtu !== mtu || (await tryIn(link.path, "busybox", ping)).exitCode !== 0)
            return false;
        return true;
      },
      1_000,
    );
  }

  async function overlayLinks(service: string) {
    const links = (await cluster.containersOf(service)).map(async ({ pid }) => {
      const path = `/proc/${pid}/ns/net`;
      const link = (await listIpv4Links(path)).find(({ ifname }) => ifname === "eth0");
      return { path, mtu: link?.mtu, ip: link?.addr_info?.[0]?.local };
    });
    return await Promise.all(links);
  }
});
