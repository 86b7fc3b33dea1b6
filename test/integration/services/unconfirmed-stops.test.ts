import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../../support/cluster/script-service.ts";
import { getJson, nodesOf, skep, TestCluster } from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { until } from "../../support/until.ts";

const waitMs = 60_000;

describe("commands that stop the tasks of an unreachable host", function () {
  this.timeout(180_000);
  let cluster: TestCluster;
  let worker: TestDaemon;

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, workers: 1, images: [scriptImage] });
    worker = must(cluster.workers[0], "a worker");
    await cluster.heartbeatEvery("2s");
    await skep(cluster.first, ...deploy("1").split(" "));
    const flags = "-d --name=api --replicas=2 --update-monitor=1s --stop-grace-period=1s";
    await skep(cluster.first, ...`service create ${flags} ${scriptImage.tag} sleep 999`.split(" "));
    await cluster.converged("api", 2, { timeoutMs: waitMs });
    await worker.stop("SIGKILL");
    await until("the node's loss", waitMs, async () =>
      (await nodesOf(cluster.first)).some(({ Status }) => Status.State === "down"),
    );
  });

  after(() => cluster?.destroy());

  it("say nothing of tasks that only the failover has replaced", async () => {
    assert.match(await skep(cluster.first, "service", "scale", "api=3"), /converged/);
  });

  it("name it in a deploy", async () => {
    assert.match(await namesHost(deploy("2")), /is deployed, but h2 may still run old tasks/);
  });

  for (const command of [
    "service restart api",
    "service scale api=0",
    "service rm api",
    "stack history shop --wait",
    "stack stop shop",
    "node drain h2",
    "stack rm --detach=false shop",
  ]) {
    it(`name it in ${command}`, () => namesHost(command));
  }

  it("take effect when its daemon is back", async () => {
    await worker.start();
    await until(
      "no containers",
      waitMs,
      async () => (await getJson<unknown[]>(worker, "/containers/json")).length === 0,
    );
  });

  async function namesHost(command: string): Promise<string> {
    const { exitCode, stdout, stderr } = await cluster.first.skep(...command.split(" "));
    assert.equal(exitCode, 0, stderr);
    assert.match(stderr, /h2 is (unreachable|down), so .* until its daemon reaches the managers/);
    assert.doesNotMatch(stdout, /converged|is serving|succeeded/);
    return stdout;
  }

  /** Writes this version of the compose file, and returns the command that deploys it. */
  function deploy(version: string): string {
    const file = join(cluster.first.host.stateDir, "compose.yaml");
    const web = {
      image: scriptImage.tag,
      command: ["sleep", "999"],
      environment: { VERSION: version },
      stop_grace_period: "1s",
      deploy: { mode: "global", update_config: { monitor: "1s" } },
    };
    writeFileSync(file, JSON.stringify({ name: "shop", services: { web } }));
    return `deploy -f ${file}`;
  }
});
