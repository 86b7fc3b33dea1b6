import assert from "node:assert/strict";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import type { Socket } from "node:net";
import { must } from "../../../src/base/assert.ts";
import { runIn, setSysctls } from "../../../src/network/kernel/commands.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { serviceOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { connectFrom } from "../../support/networks/connect-from.ts";
import { until } from "../../support/until.ts";

const waitMs = 60_000;
/** Port 80 serves the task's name and a large file. Port 81 greets, and then stays silent. */
const script = `mkdir /w; hostname >/w/index.html; seq 20000 >/w/large; httpd -h /w
  nc -ll -p 81 -e sh -c 'hostname; cat'`;

describe("a node whose data path to another breaks", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let near: TestDaemon;
  let far: TestDaemon;
  /** The network namespaces of the worker's host, of its task, and of the manager's task. */
  const paths = { host: "", task: "", farTask: "" };
  let [virtualIp, farIp] = ["", ""];
  const sockets: Socket[] = [];

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      workers: 1,
      images: [scriptImage],
      isPlain: true,
    });
    [far, near] = [cluster.first, must(cluster.workers[0], "a worker")];
    await cluster.heartbeatEvery("60s");
    const id = (
      await skep(far, "network", "create", "--driver=overlay", "--opt=encrypted", "back")
    ).trim();
    const flags =
      "-d --name=web --mode=global --network=back -p 8080:80 -p 8081:81 --label=skep.routes=web.test:80,http=serve";
    await skep(far, "service", "create", ...flags.split(" "), scriptImage.tag, "sh", "-c", script);
    await cluster.converged("web", 2, { timeoutMs: waitMs });
    [paths.task = "", paths.farTask = ""] = (await cluster.containersOf("web", [near, far])).map(
      ({ pid }) => `/proc/${pid}/ns/net`,
    );
    paths.host = `/run/netns/${near.host.name}`;
    const { Endpoint } = await serviceOf(far, "web");
    virtualIp = must(
      Endpoint?.VirtualIPs?.find(({ NetworkID }) => NetworkID === id)?.Addr?.split("/")[0],
      "a virtual IP",
    );
    const route = await runIn(paths.farTask, "ip", ["route", "get", virtualIp]);
    farIp = must(/src (\S+)/.exec(route.stdout)?.[1], "the task's address");
    await untilBackends({ plain: 2, encrypted: 2 });
  });

  after(async () => {
    for (const socket of sockets) socket.destroy();
    await cluster?.destroy();
  });

  it("leaves it out of the mesh and the proxy, and resets the clients that wait", async () => {
    const open = await connectToBoth(`/run/netns/${far.host.name}`, near.host.ip, 8081);
    const before = changesOfTunnel();
    setSysctls(paths.farTask, { "ipv4/icmp_echo_ignore_all": "1" });
    await drop("udp dport 4789");
    await untilBackends({ plain: 1, encrypted: 2 });
    await until("one connection to end", waitMs, async () => open() === 1);
    assert.equal(changesOfTunnel(), before, "a container may ignore pings");
    setSysctls(paths.farTask, { "ipv4/icmp_echo_ignore_all": "0" });
  });

  it("does the same for virtual IPs and names through WireGuard, and takes a repaired path back", async () => {
    const open = await connectToBoth(paths.task, virtualIp, 81);
    await drop("udp dport != 4789");
    await untilBackends({ plain: 2, encrypted: 1 });
    await until("one connection to end", waitMs, async () => open() === 1);
  });

  it("avoids a path that drops large packets, and still gets TCP through it", async () => {
    await drop("udp length > 1000");
    await untilBackends({ plain: 1, encrypted: 1 });
    await until("a large answer", waitMs, async () =>
      (await get(paths.task, [`http://${farIp}/large`])).includes("20000"),
    );
    await drop(undefined);
    await untilBackends({ plain: 2, encrypted: 2 });
  });

  it("goes on using a path whose lower MTU the hosts know", async () => {
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      await from.host.exec(`ip route add ${to.host.ip} dev eth0 mtu 1200`.split(" "));
    }
    await drop("meta l4proto udp ip length 1201-1500");
    for (const [path, address] of [
      [paths.host, `${near.host.ip}:8080`],
      [paths.host, near.host.ip],
      [paths.task, virtualIp],
    ] as const) {
      await until(
        `large answers of both tasks at ${address}`,
        waitMs,
        async () => (await get(path, [`http://${address}/large?[1-2]`])).length === 40_000,
      );
    }
    await untilBackends({ plain: 2, encrypted: 2 });
  });

  it("needs no leader, even after a restart of its daemon", async () => {
    await far.stop("SIGKILL");
    await near.stop();
    await near.start();
    await drop("meta l4proto udp");
    await untilBackends({ plain: 1, encrypted: 1 });
    await drop(undefined);
    await untilBackends({ plain: 2, encrypted: 2 });
  });

  it("keeps the ports of its proxy when the leader is back", async () => {
    await far.start();
    await skep(far, "service", "update", "-d", "--route-add=new.test:80,http=serve", "web");
    const curl = `-sf -m 3 --noproxy * -H Host:new.test http://${near.host.ip}/`.split(" ");
    await until("the new route", waitMs, () => runIn(paths.host, "curl", curl).catch(() => false));
    await untilBackends({ plain: 2, encrypted: 2 });
    assert.doesNotMatch((await near.skep("system", "doctor")).stdout, /keeps port/);
  });

  function changesOfTunnel(): number {
    return readFileSync(near.logFile, "utf8").match(/isEncrypted\W+true/g)?.length ?? 0;
  }

  /** Replaces what the worker's firewall drops of the manager's packets. */
  async function drop(match: string | undefined): Promise<void> {
    const rule = match ? `ip saddr ${far.host.ip} ${match} drop;` : "";
    const chain = `chain in { type filter hook prerouting priority -500; ${rule} }`;
    await near.host.exec(
      ["nft", "-f", "-"],
      `table ip fault\ndelete table ip fault\ntable ip fault {\n${chain}\n}\n`,
    );
  }

  /** Opens a connection to each task. The result counts those that are still open. */
  async function connectToBoth(path: string, ip: string, port: number): Promise<() => number> {
    const both = [0, 1].map(() => connectFrom(path, ip, port).on("error", () => {}));
    sockets.push(...both);
    const names = await Promise.all(both.map((socket) => once(socket, "data")));
    assert.equal(new Set(names.map(String)).size, 2);
    return () => both.filter((socket) => !socket.destroyed).length;
  }

  /** The lines of all answers. There are none if one takes as long as a second attempt to connect would. */
  function get(path: string, urls: readonly string[]): Promise<string[]> {
    const flags = "-sf --fail-early -m 0.9 --noproxy * -H Host:web.test".split(" ");
    return runIn(path, "curl", [...flags, ...urls]).then(
      ({ stdout }) => stdout.trim().split("\n"),
      () => [],
    );
  }

  async function untilBackends({ plain, encrypted }: { plain: number; encrypted: number }) {
    for (const [path, address, count] of [
      [paths.host, `${near.host.ip}:8080`, plain],
      [paths.host, `${near.host.ip}:80`, plain],
      [paths.task, virtualIp, encrypted],
    ] as const) {
      const urls = new Array<string>(4).fill(`http://${address}/`);
      await until(
        `${count} backends at ${address}`,
        waitMs,
        async () => new Set(await get(path, urls)).size === count,
      );
    }
    const { stdout } = await runIn(paths.task, "busybox", [
      "nslookup",
      "-type=a",
      "tasks.web.",
      "127.0.0.11",
    ]);
    assert.equal(stdout.match(/^Name:/gm)?.length, encrypted);
  }
});
