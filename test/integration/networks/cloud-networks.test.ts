import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import type { NetworkJson } from "../../../src/api/wire/network.ts";
import { must } from "../../../src/base/assert.ts";
import { getJson, httpGet, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { webImage } from "../../support/images/web-image.ts";
import {
  createGlobalWeb,
  createOverlay,
  networkTasks,
} from "../../support/networks/network-services.ts";
import { until } from "../../support/until.ts";

const waitMs = 120_000;

describe("networks on hosts of a cloud, with a worker behind NAT", function () {
  this.timeout(240_000);
  let cluster: TestCluster;

  const addRoute = ({ host }: TestDaemon, subnet: string) =>
    host.exec(["ip", "route", "add", subnet, "dev", "eth0"]);
  const subnetOf = async (name: string) =>
    (await getJson<NetworkJson>(cluster.first, `/networks/${name}`)).IPAM.Config?.[0]?.Subnet;
  const problems = async () => JSON.stringify(await getJson(cluster.first, "/swarm/problems"));

  before(async () => {
    const prepare = async (daemon: TestDaemon): Promise<void> => {
      for (const subnet of ["10.0.0.0/16", "10.255.3.0/24"]) await addRoute(daemon, subnet);
      // The worker's WireGuard packets leave from another port, and only their answers come in.
      const { host } = daemon;
      if (!host.name.endsWith("h2")) return;
      const router = `table ip router {
        chain out { type nat hook postrouting priority 90; udp sport 51820 snat to ${host.ip}:40000; }
        chain in { type filter hook prerouting priority -300; udp dport 51820 drop; }
      }`;
      await host.exec(["nft", "-f", "-"], router);
    };
    cluster = await TestCluster.create({
      managers: 1,
      workers: 1,
      images: [webImage("1")],
      prepare,
    });
    await createOverlay(cluster, "secure", { encrypted: "" });
    await createGlobalWeb(cluster, "web", ["secure"]);
  });
  after(() => cluster?.destroy());

  it("get subnets to which no node has a route", async () => {
    await networkTasks(cluster, "web");
    assert.deepEqual(
      [await subnetOf("secure"), await subnetOf("ingress")],
      ["10.1.0.0/24", "10.254.0.0/16"],
    );
  });

  it("warn of a named subnet that overlaps one, with advice that works", async () => {
    const { first } = cluster;
    const created = await first.skep(
      ..."network create -d overlay --subnet 10.0.7.0/24 own".split(" "),
    );
    assert.match(
      created.stderr,
      /network own \(10.0.7.0\/24\) overlaps with the route of node h1 to 10.0.0.0\/16/,
    );
    const deploy = async (subnet: string, name?: string): Promise<string> => {
      const file = join(first.host.stateDir, "compose.json");
      const services = { app: { image: "skep-web:1", deploy: { replicas: 0 } } };
      writeFileSync(
        file,
        JSON.stringify({
          services,
          networks: { default: { name, ipam: { config: [{ subnet }] } } },
        }),
      );
      const { exitCode, stderr } = await first.skep("deploy", "-p", "shop", "-f", file);
      assert.equal(exitCode, 0, stderr);
      return stderr;
    };
    const advised = /a new "name" .* such as ([\d./]+)/.exec(await deploy("10.0.8.0/24"))?.[1];
    assert.match(await problems(), /network shop_default .* overlaps/);
    assert.doesNotMatch(await deploy(must(advised, "the advice"), "shop_new"), /overlaps/);
    assert.doesNotMatch(await problems(), /overlaps/);
  });

  it("lose no request in the repair that finds a later route, nor when their keys are renewed", async () => {
    const { first } = cluster;
    const [client, server] = await networkTasks(cluster, "web");
    const ask = () => httpGet(must(client, "a task").pid, `http://${server?.addresses["secure"]}/`);
    await until("an answer", waitMs, () => ask().catch(() => undefined));
    const astray =
      "table ip astray { chain c { type filter hook output priority 0; udp dport 51820 counter; }; }";
    await first.host.exec(["nft", astray]);
    await addRoute(first, "10.1.0.128/25");
    await skep(first, "swarm", "ca", "--rotate", "--detach");
    await until("the problem", waitMs, async () => {
      await ask();
      return /network secure .* cannot reach machines in 10.1.0.128\/25/.test(await problems());
    });
    await ask();
    assert.match(await first.host.exec(["nft", "list table ip astray"]), /packets 0 /);
  });
});
