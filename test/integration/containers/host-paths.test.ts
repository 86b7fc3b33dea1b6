import assert from "node:assert/strict";
import { existsSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import {
  joinSwarm,
  nodeIdOf,
  nodesOf,
  skep,
  TestCluster,
} from "../../support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../support/cluster/test-daemon.ts";
import { DeployProject } from "../../support/projects/deploy-project.ts";
import { until } from "../../support/until.ts";

const deploy = "deploy --resolve-image never";
const waitMs = 120_000;

const composeOf = (services: string) => `
x-base: &base
  image: skep-test
  command: [sh, -c, "trap 'exit 0' TERM; sleep 9999 & wait"]
volumes: { uploads: {} }
services:${services}
`;

describe("a project with paths of the hosts", function () {
  this.timeout(400_000);
  let cluster: TestCluster;
  let site: DeployProject;
  /** Each host sees its own folder here. */
  let srv: string;
  const srvOf = ({ host }: TestDaemon) => join(host.stateDir, "srv");
  const nodesOfTasks = async (name: string, count = 1) =>
    (await cluster.converged(`site_${name}`, count, { timeoutMs: waitMs })).map(
      ({ NodeID }) => NodeID,
    );

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, spares: 2, images: [{}] });
    await cluster.heartbeatEvery("30s");
    srv = srvOf(cluster.first);
    for (const daemon of cluster.daemons)
      mkdirSync(join(srvOf(daemon), "all/old"), { recursive: true });
    for (const daemon of cluster.daemons.slice(1)) {
      await daemon.stop();
      await daemon.start([
        "unshare",
        "-m",
        "sh",
        "-c",
        `mount --bind ${srvOf(daemon)} ${srv} && exec "$@"`,
        "sh",
      ]);
      await joinSwarm(daemon, "worker", cluster.first);
    }
    await until("ready nodes", waitMs, async () =>
      (await nodesOf(cluster.first)).every(({ Status }) => Status.State === "ready"),
    );
    const services = `
  db: { <<: *base, volumes: [${srv}/new/db:/db] }
  media: { <<: *base, volumes: [${srv}/one:/media:ro, /dev/null:/sink] }
  logs: { <<: *base, volumes: [${srv}/all:/logs], deploy: { labels: [skep.host-paths=free] } }
  web: { <<: *base, volumes: [uploads:/uploads], deploy: { replicas: 2 } }`;
    site = new DeployProject(cluster.first, "site", { "compose.yaml": composeOf(services) });
  });
  after(() => cluster?.destroy());

  it("runs each task where its path is, makes a missing folder once, and says so", async () => {
    const last = must(cluster.daemons[2], "a worker");
    mkdirSync(join(srvOf(last), "one"));
    const output = await site.skep(deploy);
    assert.match(output, /no node has \S+new\/db, so it is made on the task's node/);
    assert.deepEqual(output.match(/does not follow service \w+/g), [
      "does not follow service logs",
    ]);
    assert.match(output, /replicas of service site_web share volume site_uploads/);
    assert.equal(new Set(await nodesOfTasks("web", 2)).size, 1);
    assert.deepEqual(await nodesOfTasks("media"), [await nodeIdOf(last)]);
    const makers = cluster.daemons.filter((daemon) => existsSync(join(srvOf(daemon), "new/db")));
    assert.deepEqual(await nodesOfTasks("db"), await Promise.all(makers.map(nodeIdOf)));
    await site.skep(`${deploy} --dry-run`); // The exit code 0 means that nothing would change.
  });

  it("keeps the task of a made folder on a drained node, and fails the drain", async () => {
    const [id = ""] = await nodesOfTasks("db");
    const { exitCode, stderr } = await cluster.first.skep("node", "drain", "--wait", id);
    assert.equal(exitCode, 1, stderr);
    assert.match(stderr, /new\/db has its data on node \S+, so service site_db stays there/);
    assert.doesNotMatch(stderr, /does not follow/);
    assert.deepEqual(await nodesOfTasks("db"), [id]);
    await skep(cluster.first, "node", "update", "--availability", "active", id);
  });

  it("says in a drain that the data of a freed path does not follow", async () => {
    const [id = ""] = await nodesOfTasks("logs");
    const { stderr } = await cluster.first.skep("node", "update", "--availability", "drain", id);
    assert.match(stderr, /site_logs\.1 writes to \S+all on \S+, and a drain does not move that/);
    await until("another node", waitMs, async () => (await nodesOfTasks("logs"))[0] !== id);
  });

  it("leaves a bind mount that runs as it is", async () => {
    const files = { "compose.yaml": composeOf(`\n  app: { <<: *base, volumes: [${srv}/all:/a] }`) };
    const old = new DeployProject(cluster.first, "old", files);
    await old.skep("stack deploy --resolve-image never -c compose.yaml old");
    const taskId = async () =>
      (await cluster.converged("old_app", 1, { timeoutMs: waitMs }))[0]?.ID;
    const before = await taskId();
    assert.match(await old.skep(deploy), /its data does not follow service app/);
    assert.equal(await taskId(), before);
  });

  it("refuses a path that no node has and that must not be made", async () => {
    const mount = `{ type: bind, source: ${srv}/typo, target: /a, bind: { create_host_path: false } }`;
    const files = { "compose.yaml": composeOf(`\n  app: { <<: *base, volumes: [${mount}] }`) };
    const output = await new DeployProject(cluster.first, "other", files).skep(
      `${deploy} --dry-run`,
      125,
    );
    assert.match(output, /no node has \S+typo: create it on a node/);
  });

  it("finds the files on a host that has left and joined again", async () => {
    for (const { ID } of await nodesOf(cluster.first))
      await skep(cluster.first, "node", "update", "--availability", "active", ID);
    const services = `
  app: { <<: *base, volumes: [${srv}/kept:/a], deploy: { placement: { constraints: [node.role==worker] } } }`;
    const project = new DeployProject(cluster.first, "again", {
      "compose.yaml": composeOf(services),
    });
    await project.skep(deploy);
    const home = must(
      cluster.daemons.find((daemon) => existsSync(join(srvOf(daemon), "kept"))),
      "the host with the folder",
    );
    writeFileSync(join(srvOf(home), "kept/upload"), "");
    const oldId = await nodeIdOf(home);
    await skep(home, "swarm", "leave");
    await joinSwarm(home, "worker", cluster.first);
    await skep(cluster.first, "node", "rm", "--force", oldId);
    const [task] = await cluster.converged("again_app", 1, { timeoutMs: waitMs });
    assert.equal(task?.NodeID, await nodeIdOf(home));
  });
});
