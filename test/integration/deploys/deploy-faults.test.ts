import assert from "node:assert/strict";
import type { ReleaseJson } from "../../../src/api/wire/release.ts";
import { must } from "../../../src/base/assert.ts";
import { httpGet, TestCluster } from "../../support/cluster/test-cluster.ts";
import { DeployProject, serveCommand } from "../../support/projects/deploy-project.ts";

// test/unit/platform/deploys/manager/releases changes the leader after every write. These cases show the same with real processes.

const compose = (page: string, web = serveCommand) => `
services:
  migrate:
    image: site-web
    command: [sleep, "2"]
    deploy: { mode: replicated-job }
  web:
    build: { dockerfile_inline: "FROM skep-test\\nRUN sleep 1; echo ${page} > /www/page" }
    command: ${web}
    ports: ["8080:80"]
    healthcheck: { test: [CMD, wget, -qO, /dev/null, "http://127.0.0.1/page"], interval: 5s }
    depends_on:
      migrate: { condition: service_completed_successfully }
    deploy:
      replicas: 2
      update_config: { order: start-first, monitor: 1s }
      rollback_config: { monitor: 1s }
`;

const isAt = (name: string) => (release: ReleaseJson) =>
  release.EndedAt !== undefined ||
  release.Progress?.some(({ Name, State }) => Name === name && State !== "waiting") === true;

describe("a deploy whose client or leader is killed", function () {
  this.timeout(240_000);
  let cluster: TestCluster;
  let site: DeployProject;

  before(async () => {
    cluster = await TestCluster.create({ managers: 3, images: [{}] });
    await cluster.heartbeatEvery("30s");
    site = new DeployProject(cluster.first, "site", { "compose.yaml": compose("one") });
    await site.skep("deploy");
  });
  after(async () => await cluster?.destroy());

  async function restartLeader(): Promise<void> {
    const leader = await cluster.leader();
    await leader.stop("SIGKILL");
    await leader.start();
  }

  async function assertWhole(page: string): Promise<void> {
    const [image, ...others] = Object.values(await site.images());
    assert.deepEqual(others, [image]);
    const tasks = await cluster.converged("site_web", 2, { timeoutMs: 120_000 });
    assert.deepEqual(
      tasks.map(({ Spec }) => Spec.ContainerSpec?.Image),
      [image, image],
    );
    const { host } = cluster.first;
    assert.equal((await httpGet(host, `http://${host.ip}:8080/page`)).trim(), page);
  }

  it("stays the old release if the client is killed during the build", async () => {
    site.write({ "compose.yaml": compose("never").replace("sleep 1", "sleep 200") });
    const client = site.start("deploy");
    try {
      for await (const chunk of must(client.stdout, "its output"))
        if (/sleep 200/.test(chunk)) break;
    } finally {
      client.kill("SIGKILL");
    }
    assert.equal((await cluster.first.api("GET", "/stacks/site/releases/2")).status, 404);
    await assertWhole("one");
  });

  it("becomes the new one without its client, and with a new leader for migration and update", async () => {
    site.write({ "compose.yaml": compose("two") });
    const client = site.start("deploy");
    await site.untilRelease(2, isAt("site_migrate")).finally(() => client.kill("SIGKILL"));
    await restartLeader();
    await site.untilRelease(2, isAt("site_web"));
    await restartLeader();
    const { State, Failure } = await site.untilRelease(2, ({ EndedAt }) => EndedAt !== undefined);
    assert.equal(State, "deployed", Failure?.Message);
    await assertWhole("two");
  });

  it("goes back under a new leader, and its client says why", async () => {
    site.write({
      "compose.yaml": compose("three", `[sh, -c, "sleep 2; echo cannot start; exit 1"]`),
    });
    const outcome = site.run("deploy");
    await site.untilRelease(3, isAt("site_web"));
    await restartLeader();
    const { exitCode, stderr } = await outcome;
    assert.match(
      stderr,
      /service site_web failed: .*\nits last log lines:\ncannot start\n.*release 2 is serving/,
    );
    assert.equal(exitCode, 1);
    await assertWhole("two");
  });
});
