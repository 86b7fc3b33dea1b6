import assert from "node:assert/strict";
import { must } from "../../src/base/assert.ts";
import { docker, skep, TestCluster } from "../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../support/cluster/test-daemon.ts";
import { changeVersion, upgradeStopped } from "../support/released/change-version.ts";
import {
  previousRelease,
  releasedBuild,
  type releases,
} from "../support/released/released-build.ts";
import { until } from "../support/until.ts";
import { Shop } from "./shop.ts";
import { loadShopImages, shopArchive } from "./shop-images.ts";

const waitMs = 120_000;
const sleeper = { tag: "sleeper:1", cmd: ["sleep", "1000000"] };

// Each case continues with the cluster that the previous one left.
describe("the shop that 0.2.0 has deployed", function () {
  this.timeout(900_000);
  let cluster: TestCluster;
  let shop: Shop;
  let database: TestDaemon;
  let others: TestDaemon[];
  let containers: string[];

  before(async () => {
    shop = await deployShop("0.2.0");
    cluster = shop.cluster;
    await shop.open();
    database = await shop.databaseNode();
    others = cluster.members.filter((daemon) => daemon !== database);
    containers = await containersOf(shop);
    // Under 0.2.0, each node on which a task has run keeps a volume of that name.
    for (const daemon of others) {
      await writeCopy(daemon, "shop_data");
      await writeCopy(daemon, "notes");
    }
    const notes = ["--name", "notes", "--replicas", "0", "--mount", "src=notes,dst=/v"];
    await skep(cluster.first, "service", "create", "-d", ...notes, sleeper.tag);
  });

  after(() => shop?.destroy());

  it("makes the node of the running database the home of its volume", async () => {
    await upgradeStopped(cluster);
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

  it("has kept every container and order", async () => {
    assert.deepEqual(await containersOf(shop), containers);
    await shop.assertAllRows();
  });

  it("starts the database on its data again", async () => {
    await skep(must(others[0], "a manager"), "service", "update", "--force", "shop_db");
    assert.equal(await shop.databaseNode(), database);
    await shop.assertAllRows();
  });
});

describe(`the shop during an upgrade from ${previousRelease}`, function () {
  this.timeout(900_000);
  let shop: Shop;
  after(() => shop?.destroy());

  it("keeps every container, connection and order", async () => {
    shop = await deployShop(previousRelease);
    await shop.open();
    const { cluster, customers } = shop;
    const containers = await containersOf(shop);
    for (const daemon of cluster.members) {
      await changeVersion(cluster, daemon, projectRoot);
      await customers.served();
    }
    assert.deepEqual(await containersOf(shop), containers);
    assert.deepEqual(customers.closeCodes(), []);
    const failures = customers.failures();
    if (failures.length > 0) {
      const log = await skep(cluster.first, "service", "logs", "-t", "shop_web");
      assert.fail(`${failures.join("\n")}\nThe servers have logged:\n${log}`);
    }
    await shop.assertAllRows();
  });
});

async function deployShop(version: keyof typeof releases): Promise<Shop> {
  const build = await releasedBuild(version);
  await shopArchive();
  const cluster = await TestCluster.create({ managers: 3, images: [sleeper], build });
  try {
    await cluster.heartbeatEvery("60s");
    await loadShopImages(cluster.members);
    const shop = await Shop.on(cluster);
    await shop.deploy();
    return shop;
  } catch (error) {
    await cluster.destroy();
    throw error;
  }
}

async function containersOf({ cluster }: Shop): Promise<string[]> {
  const services = ["shop_db", "shop_redis", "shop_web"];
  const found = await Promise.all(services.map((name) => cluster.containersOf(name)));
  return found.flat().map(({ id, pid }) => `${id} ${pid}`);
}

async function writeCopy(daemon: TestDaemon, volume: string): Promise<void> {
  const write = ["sh", "-c", `echo ${nameOf(daemon)} > /v/node`];
  await docker(daemon, "run", "--rm", "-v", `${volume}:/v`, sleeper.tag, ...write);
}

function nameOf({ host }: TestDaemon): string {
  return host.name.replace(/^.*-/, "");
}
