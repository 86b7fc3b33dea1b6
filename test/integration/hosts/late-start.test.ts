import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import {
  failed,
  pidsOf,
  skep,
  swarmInfo,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { webImage } from "../../support/images/web-image.ts";
import { until } from "../../support/until.ts";

// After a power failure hosts may start before the server that assigns their addresses.
describe("a manager whose listen address appears after its daemon has started", function () {
  this.timeout(60_000);
  let cluster: TestCluster;
  let daemon: TestDaemon;

  before(async () => {
    cluster = await TestCluster.create({ managers: 0, spares: 1, images: [webImage("1")] });
    daemon = must(cluster.spares[0], "a daemon");
    const { ip } = daemon.host;
    await skep(daemon, "swarm", "init", "--advertise-addr", ip, "--listen-addr", `${ip}:2377`);
    const create = "service create -d --name web --replicas 1 --no-healthcheck skep-web:1";
    await skep(daemon, ...create.split(" "));
    await cluster.converged("web", 1, { by: daemon });
  });

  after(() => cluster?.destroy());

  const address = (change: "add" | "del"): Promise<string> =>
    daemon.host.exec(["ip", "addr", change, `${daemon.host.ip}/24`, "dev", "eth0"]);
  const swarm = () => swarmInfo(daemon);

  async function startsWithoutAddress(): Promise<void> {
    await daemon.stop("SIGKILL");
    await address("del");
    await daemon.start();
    const { LocalNodeState, Error: text } = await swarm();
    assert.equal(LocalNodeState, "error");
    assert.match(text, /cannot listen at .*EADDRNOTAVAIL.*; this is tried again until it works/);
  }

  it("becomes a member again by itself, with its containers", async () => {
    const containers = pidsOf(await cluster.containersOf("web", [daemon]));
    await startsWithoutAddress();
    const { pid } = daemon;
    // Allows further attempts, which must not obstruct each other.
    await new Promise((resolve) => setTimeout(resolve, 4_000));
    assert.match(failed("init", await daemon.skep("swarm", "init")), /already part of a swarm/);
    await address("add");
    await until("the manager is back", 20_000, async () => {
      return (await swarm()).LocalNodeState === "active";
    });
    assert.equal((await swarm()).Error, "");
    await cluster.converged("web", 1, { by: daemon });
    assert.deepEqual(pidsOf(await cluster.containersOf("web", [daemon])), containers);
    assert.equal(daemon.pid, pid);
  });

  it("stays outside the swarm after it has left", async () => {
    await startsWithoutAddress();
    await skep(daemon, "swarm", "leave", "--force");
    await address("add");
    await skep(daemon, "swarm", "init", "--advertise-addr", daemon.host.ip);
    const { LocalNodeState, Error: text } = await swarm();
    assert.deepEqual([LocalNodeState, text], ["active", ""]);
  });
});
