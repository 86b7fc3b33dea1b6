import { must } from "../../../src/base/assert.ts";
import { MovingHosts } from "../../support/cluster/moving-hosts.ts";
import { skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { releasedBuild } from "../../support/released/released-build.ts";

describe("new addresses in a swarm with nodes of 0.7.0", function () {
  this.timeout(600_000);
  let cluster: TestCluster;
  let hosts: MovingHosts;
  let oldBuild: string;
  const node = (at: number) => must(cluster.members[at], "a node");
  const untilFollowed = () => hosts.untilFollowed([node(1), node(0), node(2), node(3)]);

  before(async () => {
    oldBuild = await releasedBuild("0.7.0");
    cluster = await TestCluster.create({ managers: 3, workers: 1, build: oldBuild });
    hosts = new MovingHosts(cluster.members);
  });
  after(async () => await cluster?.destroy());

  it("are recorded by an older leader", async () => {
    await node(0).restartAs(projectRoot);
    await untilFollowed();
    await hosts.restartWith([node(0)], [[node(0)]]);
    await untilFollowed();
  });

  it("reach an older worker once the managers are upgraded and reconnected", async () => {
    await node(1).restartAs(projectRoot);
    await untilFollowed();
    await hosts.restartWith(cluster.members, [[node(0)], [node(1)]]);
    await skep(node(0), "swarm", "reconnect", hosts.ipOf(node(1)));
    await hosts.untilFollowed([node(0), node(1)]);
    await node(2).restartAs(projectRoot);
    await untilFollowed();
  });

  it("stay valid after a downgrade", async () => {
    for (const daemon of cluster.managers) daemon.build = oldBuild;
    await hosts.restartWith(cluster.members, []);
    await untilFollowed();
  });
});
