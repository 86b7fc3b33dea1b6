import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { TestCluster } from "../../../support/cluster/test-cluster.ts";
import { webImage } from "../../../support/images/web-image.ts";
import { testdataFolder } from "../../../support/testdata.ts";
import { runScript } from "../../../support/volumes/consumer-scripts.ts";

// The package python3-docker is for Debian's Python. Another Python in the path may lack it.
const python = "/usr/bin/python3";
const probe = spawnSync(python, ["-c", "import docker"], { timeout: 30_000 });
const title = probe.status === 0 ? "" : " (skipped: no python3-docker on this machine)";

/** Scripts in test/testdata and their subjects. They run in this order on one cluster, and leave nothing behind. */
const scripts = [
  ["system", "ping, version, info and disk usage, in the oldest and the newest version of the API"],
  ["nodes", "nodes"],
  ["secrets_and_configs", "secrets and configs"],
  ["networks", "networks"],
  ["images", "images"],
  ["services", "services: create, scale, update, force, logs, tasks"],
  ["service_spec", "services: everything a spec can say, seen in the container"],
  ["containers", "containers and volumes: exec, logs, top, stats, kill, wait"],
  ["events", "events, live and past"],
  ["swarm", "swarm: init, update, join, leave"],
] as const;

describe(`docker-py with a cluster${title}`, function () {
  this.timeout(300_000);
  let cluster: TestCluster;

  before(async function () {
    if (probe.status !== 0) this.skip();
    const images = [webImage("1"), webImage("2")];
    cluster = await TestCluster.create({ managers: 1, workers: 1, spares: 1, images });
  });

  after(() => cluster?.destroy());

  for (const [script, what] of scripts) {
    it(what, async () => {
      await runScript(cluster, python, [join(testdataFolder("docker-py"), `${script}.py`)]);
    });
  }
});
