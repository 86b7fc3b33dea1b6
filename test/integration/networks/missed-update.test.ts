import assert from "node:assert/strict";
import { once } from "node:events";
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { familyOf } from "../../../src/base/cidr.ts";
import { addressOf, formatHostPort } from "../../../src/base/ip.ts";
import { runIn } from "../../../src/network/kernel/commands.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { nodesOf, serviceOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { connectFrom } from "../../support/networks/connect-from.ts";
import { until } from "../../support/until.ts";

const waitMs = 90_000;
/** Ports 80 and 82 serve the version. Port 81 greets, and then stays silent. */
const script = `mkdir /w; echo $VERSION >/w/index.html; httpd -h /w; httpd -h /w -p 82
  nc -ll -p 81 -e sh -c 'hostname; cat'`;

describe("a host whose daemon misses updates", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let manager: TestDaemon;
  let absent: TestDaemon;
  /** The network namespaces of the absent host and of its task. */
  const paths = { host: "", task: "" };
  let virtualIps: string[] = [];

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [scriptImage] });
    [manager, absent] = [cluster.first, must(cluster.workers[0], "a worker")];
    await cluster.heartbeatEvery("2s");
    const id = (
      await skep(manager, "network", "create", "--driver=overlay", "--ipv6", "back")
    ).trim();
    const create = (flags: string) => {
      const all = `-d --network=back --stop-signal=KILL ${flags} ${scriptImage.tag}`.split(" ");
      return skep(manager, "service", "create", ...all, "sh", "-c", script);
    };
    const ports = "-p 8080:80 -p 127.0.0.1:8082:82 -p published=8083,target=80,mode=host";
    await create(`--name=web --constraint=node.role==manager -e VERSION=1 ${ports}`);
    await create("--name=client --constraint=node.role==worker");
    for (const name of ["web", "client"]) await cluster.converged(name, 1, { timeoutMs: waitMs });
    paths.task = `/proc/${(await cluster.containersOf("client"))[0]?.pid}/ns/net`;
    paths.host = `/run/netns/${absent.host.name}`;
    const { VirtualIPs = [] } = (await serviceOf(manager, "web")).Endpoint;
    virtualIps = VirtualIPs.flatMap(({ NetworkID, Addr = "" }) =>
      NetworkID === id ? addressOf(Addr) : [],
    );
    assert.deepEqual(virtualIps.map(familyOf), [4, 6]);
    await untilServed("1");
    await absent.stop();
    await until("a node that is down", waitMs, async () =>
      (await nodesOf(manager)).some(({ Status }) => Status.State === "down"),
    );
  });

  after(() => cluster?.destroy());

  it("reaches the new task by virtual IPs and published ports", () => updateTo("2"));

  it("follows a further update after a restart of the other daemon", async () => {
    await manager.restartAs(manager.build);
    await untilServed("2");
    await updateTo("3");
    assert.equal(sandboxCount(), 2);
  });

  it("resets the forwarded connections after its return, when the old addresses become free", async () => {
    const socket = connectFrom(paths.task, must(virtualIps[0], "a virtual IP"), 81);
    try {
      await once(socket, "data");
      socket.on("error", () => {});
      await absent.start();
      await until("the reset", waitMs, () => socket.destroyed);
      await until("one sandbox", waitMs, () => sandboxCount() === 1);
      await untilServed("3");
    } finally {
      socket.destroy();
    }
  });

  async function updateTo(version: string): Promise<void> {
    await skep(manager, "service", "update", "-d", `--env-add=VERSION=${version}`, "web");
    await untilServed(version);
  }

  function sandboxCount(): number {
    return readdirSync(join(manager.host.stateDir, "x/sandboxes")).length;
  }

  async function untilServed(version: string): Promise<void> {
    const ways = [
      ...virtualIps.map((ip) => [paths.task, formatHostPort(ip, 80)]),
      [paths.host, `${absent.host.ip}:8080`],
      [paths.host, "127.0.0.1:8082"],
      [paths.host, `${manager.host.ip}:8083`],
    ];
    for (const [path, address] of ways) {
      const curl = ["-sf", "-m", "2", "--noproxy", "*", `http://${address}/`];
      await until(`version ${version} at ${address}`, waitMs, async () => {
        const answer = await runIn(path, "curl", curl).catch(() => undefined);
        return answer?.stdout.trim() === version;
      });
    }
  }
});
