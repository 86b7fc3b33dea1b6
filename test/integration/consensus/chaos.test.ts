import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import type { CommandResult } from "../../../src/base/command.ts";
import {
  getJson,
  httpGet,
  serviceOf,
  skep,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import type { TestHost } from "../../support/cluster/test-hosts.ts";
import { webImage } from "../../support/images/web-image.ts";
import { pause } from "../../support/raft/consensus-scenario.ts";
import { seededRandom } from "../../support/seeded-random.ts";
import { until } from "../../support/until.ts";

const seed = Number(process.env["SKEP_CHAOS_SEED"] ?? 1);
const durationMs = 20_000;
const ports = new Map([
  ["a", 8101],
  ["b", 8102],
  ["c", 8103],
]);

describe(`daemons killed at random while services change (seed ${seed})`, function () {
  this.timeout(120_000);
  const random = seededRandom(seed).float;
  const wanted = new Map<string, number>();
  let cluster: TestCluster;

  before(async () => {
    const images = [webImage("1"), webImage("2")];
    cluster = await TestCluster.create({ managers: 3, workers: 1, images });
    await skep(cluster.first, "network", "create", "-d", "overlay", "back");
    const flags = "--no-healthcheck --restart-delay 300ms --stop-grace-period 2s --network back";
    for (const [name, port] of ports) {
      const create = `service create -d --name ${name} --replicas 4 -p ${port}:80 ${flags} skep-web:1`;
      await skep(cluster.first, ...create.split(" "));
      wanted.set(name, 4);
    }
  });

  after(() => cluster?.destroy());

  // A manager that is down refuses the connection. Then the next one is used.
  function onSomeManager(call: (daemon: TestDaemon) => Promise<CommandResult>): Promise<boolean> {
    return until("a manager that does it", 20_000, async () => {
      for (const daemon of cluster.managers) {
        if ((await call(daemon).catch(() => undefined))?.exitCode === 0) return true;
      }
      return false;
    });
  }

  async function changeSomething(): Promise<void> {
    const name = must([...ports.keys()][Math.floor(random() * ports.size)], "a service");
    const turn = random();
    const version = random() < 0.5 ? 1 : 2;
    if (turn < 0.5) {
      const replicas = 1 + Math.floor(random() * 7);
      await onSomeManager((daemon) => daemon.skep("service", "scale", "-d", `${name}=${replicas}`));
      wanted.set(name, replicas);
      return;
    }
    const change = turn < 0.8 ? `--image skep-web:${version} --update-parallelism 0` : "--force";
    const update = `service update -d ${change} ${name}`.split(" ");
    await onSomeManager((daemon) => daemon.skep(...update));
  }

  it("keeps all acknowledged changes", async () => {
    const end = performance.now() + durationMs;
    const kill = async (): Promise<void> => {
      while (performance.now() < end) {
        const daemon = must(cluster.members[Math.floor(random() * 4)], "a daemon");
        await pause(500 + random() * 1500);
        await daemon.stop("SIGKILL");
        await pause(random() < 0.5 ? 0 : random() * 3000);
        await daemon.start();
      }
    };
    const change = async (): Promise<void> => {
      while (performance.now() < end) {
        await changeSomething();
        await pause(random() * 1000);
      }
    };
    await Promise.all([kill(), change()]);
  });

  it("converges to the last requested state, and runs nothing else", async () => {
    const addresses: string[] = [];
    for (const [name, replicas] of wanted) {
      // During an update the number of running tasks may still change.
      await until(`the end of the update of ${name}`, 60_000, async () => {
        return (await serviceOf(cluster.first, name)).UpdateStatus?.State !== "updating";
      });
      const tasks = await cluster.converged(name, replicas, { timeoutMs: 60_000 });
      await until(`${replicas} containers of ${name}`, 30_000, async () => {
        return (await cluster.containersOf(name)).length === replicas;
      });
      for (const { NetworksAttachments = [] } of tasks) {
        addresses.push(...NetworksAttachments.flatMap(({ Addresses = [] }) => Addresses));
      }
    }
    assert.equal(new Set(addresses).size, addresses.length, "no address is given twice");
  });

  it("reaches every task by the VIP and the published port, from every node", async () => {
    const eyes = await cluster.containersOf("a");
    for (const [name, port] of ports) {
      const replicas = must(wanted.get(name), name);
      const { Endpoint } = await serviceOf(cluster.first, name);
      const back = await getJson<{ Id: string }>(cluster.first, "/networks/back");
      const vip = Endpoint.VirtualIPs?.find(({ NetworkID }) => NetworkID === back.Id)?.Addr;
      for (const { pid, daemon } of eyes) {
        const url = `http://${vip?.split("/")[0]}/host`;
        await untilSeen(`VIP of ${name} from ${daemon.host.name}`, pid, url, replicas);
      }
      for (const { host } of cluster.members) {
        const url = `http://${host.ip}:${port}/host`;
        await untilSeen(`port of ${name} on ${host.name}`, host, url, replicas);
      }
    }
  });

  it("leaves nothing behind when the services are removed", async () => {
    await skep(cluster.first, "service", "rm", ...ports.keys());
    await until("no container", 40_000, async () => {
      const lists = cluster.members.map((daemon) =>
        getJson<unknown[]>(daemon, "/containers/json?all=1"),
      );
      return (await Promise.all(lists)).every((list) => list.length === 0);
    });
  });
});

/** Waits, because the rules of a node that was just restarted may not be complete yet. */
async function untilSeen(
  what: string,
  from: TestHost | number,
  url: string,
  tasks: number,
): Promise<void> {
  let seen = 0;
  await until(what, 10_000, async () => {
    seen = await hostsSeen(from, url, tasks).catch(() => 0);
    return seen === tasks;
  }).catch(() => assert.equal(seen, tasks, what));
}

/**
 * The number of tasks that answer to four connections per task. One program makes all connections, because starting
 * programs is slow.
 */
async function hostsSeen(from: TestHost | number, url: string, tasks: number): Promise<number> {
  const answers = await httpGet(from, `${url}?[1-${tasks * 4}]`);
  return new Set(answers.trim().split("\n")).size;
}
