import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import {
  docker,
  failed,
  getJson,
  nodesOf,
  skep,
  swarmInfo,
  TestCluster,
} from "../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../support/cluster/test-daemon.ts";
import { releasedBuild } from "../support/released/released-build.ts";
import { until } from "../support/until.ts";
import { Shop } from "./shop.ts";
import { loadShopImages, shopArchive } from "./shop-images.ts";

const waitMs = 120_000;
const sleeper = { tag: "sleeper:1", cmd: ["sleep", "1000000"] };

// Each case continues with the cluster that the previous one left.
describe("the shop during an upgrade from 0.2.0", function () {
  this.timeout(900_000);
  let released: string;
  let cluster: TestCluster;
  let shop: Shop;
  let database: TestDaemon;
  let others: TestDaemon[];
  let containers: string[];

  before(async () => {
    released = await releasedBuild("0.2.0");
    await shopArchive();
    cluster = await TestCluster.create({ managers: 3, images: [sleeper], build: released });
    await cluster.heartbeatEvery("60s");
    await loadShopImages(cluster.members);
    shop = await Shop.on(cluster);
    await shop.deploy();
    await shop.open();
    database = await shop.databaseNode();
    others = cluster.members.filter((daemon) => daemon !== database);
    containers = await shopContainers();
    // Under 0.2.0, each node on which a task has run keeps a volume of that name.
    for (const daemon of others) {
      await writeCopy(daemon, "shop_data");
      await writeCopy(daemon, "notes");
    }
    const notes = ["--name", "notes", "--replicas", "0", "--mount", "src=notes,dst=/v"];
    await skep(cluster.first, "service", "create", "-d", ...notes, sleeper.tag);
  });

  after(async () => {
    await (shop ?? cluster)?.destroy();
  });

  it("refuses a new feature until the last manager has it, and lets a manager go back until then", async () => {
    const [first, second] = [must(others[0], "a manager"), must(others[1], "a second manager")];
    await replace(first, projectRoot);
    await replace(first, released);
    await replace(first, projectRoot);
    await replace(second, projectRoot);
    // A leader that stops hands over, so an upgraded manager leads afterwards.
    await replace(database, released);
    assert.notEqual(await cluster.leader(), database);
    const mount = "src=new,dst=/v,volume-label=skep.volume=stay";
    const create = ["service", "create", "-d", "--mount", mount, sleeper.tag];
    assert.match(
      failed("service create", await first.skep(...create)),
      new RegExp(`manager ${nameOf(database)} runs a version of Skep without volumes`),
    );
  });

  it("makes the node of the running database the home of its volume", async () => {
    await replace(database, projectRoot);
    const list = ["volume", "ls", "--cluster", "--format", "{{.Name}} {{.Node}}"];
    await until("the volume's home", waitMs, async () =>
      (await skep(database, ...list)).split("\n").includes(`shop_data ${nameOf(database)}`),
    );
  });

  it("lets a service with several copies and no task wait until the user chooses", async () => {
    const chosen = must(others[1], "a node with a copy");
    await skep(database, "service", "scale", "-d", "notes=1");
    await until("the reason", waitMs, async () => {
      const tasks = await skep(database, "service", "ps", "--no-trunc", "notes");
      return tasks.includes(`different copies on`) && tasks.includes("skep volume use notes NODE");
    });
    assert.deepEqual(await cluster.containersOf("notes"), []);
    await skep(database, "volume", "use", "notes", nameOf(chosen));
    await cluster.converged("notes", 1, { timeoutMs: waitMs });
    const read = ["service", "exec", "notes", "cat", "/v/node"];
    assert.equal(await skep(database, ...read), `${nameOf(chosen)}\n`);
  });

  it("has a manager's data refused by 0.2.0, and takes the node back as a worker", async () => {
    await database.restartAs(released);
    const membership = await swarmInfo(database);
    assert.match(membership.Error, /member\.json has format 2, which a newer version .* wrote/);
    await replace(database, projectRoot);

    const manager = must(others[0], "a manager");
    await skep(manager, "node", "demote", nameOf(database));
    await until(
      "the demotion",
      waitMs,
      () => !existsSync(join(database.host.stateDir, "d/swarm/raft")),
    );
    await until("the member file of a worker", waitMs, () =>
      readFileSync(join(database.host.stateDir, "d/swarm/member.json"), "utf8").includes(
        '"formatVersion": 1',
      ),
    );
    await replace(database, released);
    assert.match(
      failed("node promote", await manager.skep("node", "promote", nameOf(database))),
      /cannot be a manager: the swarm uses volumes that stay with their tasks/,
    );
  });

  it("has kept every container, connection and order", async () => {
    assert.deepEqual(await shopContainers(), containers);
    assert.deepEqual(shop.customers.closeCodes(), []);
    const failures = shop.customers.failures();
    if (failures.length > 0) {
      const log = await skep(must(others[0], "a manager"), "service", "logs", "-t", "shop_web");
      assert.fail(`${failures.join("\n")}\nThe servers have logged:\n${log}`);
    }
    await assertAllRows();
  });

  it("starts the database on its data again, also on the older worker", async () => {
    await skep(must(others[0], "a manager"), "service", "update", "--force", "shop_db");
    assert.equal(await shop.databaseNode(), database);
    await assertAllRows();
  });

  /** The first node is asked for the tasks, and the database's node is no manager any more. */
  const assertAllRows = () => shop.assertAllRows([...others, database]);

  /** Replaces a node's daemon, and waits as the manual says. */
  async function replace(daemon: TestDaemon, build: string): Promise<void> {
    await daemon.restartAs(build);
    const asked = must(
      others.find((other) => other !== daemon),
      "another manager",
    );
    const { ServerVersion } = await getJson<{ ServerVersion: string }>(daemon, "/info");
    await until(`${nameOf(daemon)} to be back`, waitMs, async () => {
      const nodes = await nodesOf(asked).catch(() => []);
      const own = nodes.find(({ Description }) => Description?.Hostname === nameOf(daemon));
      return (
        own?.Description?.Engine?.EngineVersion === ServerVersion &&
        nodes.every(({ Status }) => Status.State === "ready") &&
        nodes.every(({ ManagerStatus }) => ManagerStatus?.Reachability !== "unreachable")
      );
    });
    await shop.customers.served();
  }

  async function shopContainers(): Promise<string[]> {
    const services = ["shop_db", "shop_redis", "shop_web"];
    const found = await Promise.all(services.map((name) => cluster.containersOf(name)));
    return found.flat().map(({ id, pid }) => `${id} ${pid}`);
  }
});

async function writeCopy(daemon: TestDaemon, volume: string): Promise<void> {
  const write = ["sh", "-c", `echo ${nameOf(daemon)} > /v/node`];
  await docker(daemon, "run", "--rm", "-v", `${volume}:/v`, sleeper.tag, ...write);
}

function nameOf({ host }: TestDaemon): string {
  return host.name.replace(/^.*-/, "");
}
