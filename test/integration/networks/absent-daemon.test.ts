import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { runIn } from "../../../src/network/kernel/commands.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { nodeIdOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

const waitMs = 90_000;
const script = "mkdir /w; seq 20000 >/w/index.html; httpd -f -h /w";
const networks = { plain: ["--ipv6"], secure: ["--opt=encrypted"] };

describe("a task that starts while the daemon of the database's host is away", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let worker: TestDaemon;
  /** The network namespaces of both tasks. */
  let [database, client] = ["", ""];
  let urls: string[];

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      workers: 1,
      images: [scriptImage],
      isPlain: true,
    });
    worker = must(cluster.workers[0], "a worker");
    await skep(cluster.first, "network", "update", "--encrypted", "ingress");
    for (const [name, flags] of Object.entries(networks))
      await skep(cluster.first, "network", "create", "--driver=overlay", ...flags, name);
    database = await start("db", worker, "--publish=8080:80");
    await worker.stop();
    client = await start("client", cluster.first);
    const names = ["db.plain.", "tasks.db.plain.", "db.secure."];
    urls = (await Promise.all(names.map(urlsOf))).flat();
    assert.equal(urls.length, 5);
  });

  after(() => cluster?.destroy());

  it("reaches the database by IPv4, IPv6 and WireGuard, from a node that was not on its networks", async () => {
    for (const url of urls) await until(url, waitMs, () => answers(url));
  });

  it("goes on after the database has forgotten its neighbours", async () => {
    await runIn(database, "ip", ["neigh", "flush", "all"]);
    for (const url of urls) await until(url, waitMs, () => answers(url));
  });

  it("is answered at its own MAC address once the daemon is back", async () => {
    const usesNodeMac = async () =>
      (await runIn(database, "ip", ["neigh"])).stdout.includes("lladdr 02:43");
    assert.ok(await usesNodeMac());
    await worker.start();
    await until("the usual entries", waitMs, async () => !(await usesNodeMac()), 500);
    for (const url of urls) assert.ok(await answers(url), url);
  });

  async function start(name: string, daemon: TestDaemon, ...more: string[]): Promise<string> {
    const flags = [
      `--name=${name}`,
      `--constraint=node.id==${await nodeIdOf(daemon)}`,
      ...Object.keys(networks).map((network) => `--network=${network}`),
      ...more,
    ];
    await skep(
      cluster.first,
      "service",
      "create",
      "-d",
      ...flags,
      scriptImage.tag,
      "sh",
      "-c",
      script,
    );
    await cluster.converged(name, 1, { timeoutMs: waitMs });
    const [container] = await cluster.containersOf(name, [daemon]);
    return `/proc/${container?.pid}/ns/net`;
  }

  function urlsOf(name: string): Promise<string[]> {
    return until(name, waitMs, async () => {
      const answer = await runIn(client, "busybox", ["nslookup", name, "127.0.0.11"]).catch(
        () => undefined,
      );
      const ips = [...(answer?.stdout ?? "").matchAll(/^Name:.*\nAddress: (\S+)/gm)];
      return (
        ips.length > 0 && ips.map(([, ip = ""]) => `http://${ip.includes(":") ? `[${ip}]` : ip}/`)
      );
    });
  }

  function answers(url: string): Promise<boolean> {
    return runIn(client, "curl", ["-sf", "-m", "10", "--noproxy", "*", url]).then(
      ({ stdout }) => stdout.includes("20000"),
      () => false,
    );
  }
});
