import assert from "node:assert/strict";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import { must } from "../../../src/base/assert.ts";
import { failed, getJson, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { webImage } from "../../support/images/web-image.ts";
import { until } from "../../support/until.ts";

describe("the core without the platform", function () {
  this.timeout(180_000);
  let cluster: TestCluster;

  before(async () => {
    cluster = await TestCluster.create({
      managers: 1,
      workers: 1,
      images: [webImage("1"), webImage("2")],
      async prepare(daemon) {
        daemon.entry = "dist/test/support/cluster/core-skepd-main.js";
      },
    });
  });
  after(() => cluster?.destroy());

  async function assertServes(text: string): Promise<void> {
    await cluster.converged("web", 3, { timeoutMs: 90_000 });
    const containers = await cluster.containersOf("web");
    assert.equal(new Set(containers.map(({ daemon }) => daemon)).size, 2);
    const { daemon, id } = must(containers[0], "a container");
    await until("all tasks have their name", 30_000, async () => {
      const { stdout } = await daemon.skep("exec", id, "nslookup", "-type=a", "tasks.web");
      return stdout.match(/^Name:/gm)?.length === 3;
    });
    const thrice = "for i in 1 2 3; do wget -qO- http://web/; done";
    assert.equal(await skep(daemon, "exec", id, "sh", "-c", thrice), `${text}\n`.repeat(3));
  }

  const run = (line: string) => skep(cluster.first, ...line.split(" "));

  it("has no routes", async () => {
    assert.match(failed("route ls", await cluster.first.skep("route", "ls")), /ListRoutes/);
  });

  it("runs replicas on both nodes, which find each other by name", async () => {
    await run("network create -d overlay net");
    await run(
      "service create -d --no-resolve-image --name web --replicas 3 --network net skep-web:1",
    );
    await assertServes("1");
  });

  it("updates them", async () => {
    const line = "service update --no-resolve-image --image skep-web:2 web";
    // The status for which a command waits is the platform's.
    assert.match(
      failed(line, await cluster.first.skep(...line.split(" "))),
      /service web is written, but .* add --detach/,
    );
    await until("the update has ended", 120_000, async () => {
      const { UpdateStatus } = await getJson<ServiceJson>(cluster.first, "/services/web");
      return UpdateStatus?.State === "completed";
    });
    await assertServes("2");
  });
});
