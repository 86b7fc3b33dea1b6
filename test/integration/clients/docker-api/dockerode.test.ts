import { join } from "node:path";
import { TestCluster } from "../../../support/cluster/test-cluster.ts";
import { webImage } from "../../../support/images/web-image.ts";
import { testdataFolder } from "../../../support/testdata.ts";
import { runScript } from "../../../support/volumes/consumer-scripts.ts";

describe("dockerode with a cluster", function () {
  this.timeout(300_000);
  let cluster: TestCluster;

  before(async () => {
    const images = [webImage("1"), webImage("2")];
    cluster = await TestCluster.create({ managers: 1, workers: 1, spares: 1, images });
  });

  after(() => cluster?.destroy());

  for (const [script, what] of [
    ["cluster", "system, nodes and swarm"],
    ["objects", "secrets, configs, networks, volumes, images and events"],
    ["services", "services, tasks, logs, updates, containers and exec"],
  ] as const) {
    it(what, async () => {
      const file = join(testdataFolder("dockerode"), `${script}.mjs`);
      await runScript(cluster, process.execPath, [file]);
    });
  }
});
