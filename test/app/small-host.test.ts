import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { appendFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { TaskJson } from "../../src/api/wire/task.ts";
import { runCommand } from "../../src/base/command.ts";
import { oomKillsOn, smallCluster } from "../support/cluster/small-machine.ts";
import { getJson, type TestCluster } from "../support/cluster/test-cluster.ts";
import { binaries } from "../support/cluster/test-daemon.ts";
import { debianBase } from "./debian-base.ts";
import { Shop } from "./shop.ts";
import { importBase } from "./shop-images.ts";

/** What the kernel and the system leave of a host with 1 GB. */
const memoryBytes = 900 * 2 ** 20;
const override = (version: number) => `
services:
  web:
    build: &web { context: web, args: { VERSION: "${version}" } }
    ports: ["8080:8000"]
    healthcheck: { start_period: 5m }
  migrate:
    build: *web
`;

describe("the shop on one host with 1 GB", function () {
  this.timeout(900_000);
  let cluster: TestCluster;
  let shop: Shop;

  const run = (line: string) =>
    runCommand(binaries.skep, ["-H", `unix://${cluster.first.socket}`, ...line.split(" ")], {
      cwd: shop.folder,
      timeoutMs: 600_000,
    });
  const deploy = (version: number) => {
    writeFileSync(join(shop.folder, "small.yaml"), override(version));
    return run("deploy -f compose.yaml -f small.yaml");
  };

  before(async function () {
    this.timeout(1_800_000); // The first run makes the base image.
    await debianBase();
    cluster = await smallCluster(memoryBytes);
    shop = await Shop.on(cluster);
    await importBase(cluster.first);
    for (const Name of ["db_password", "restic"])
      await cluster.first.api("POST", "/secrets/create", { Name, Data: btoa(randomUUID()) });
    await run(
      `swarm repository set ${join(shop.outside.stateDir, "repository")} --password-secret restic`,
    );
    await deploy(1);
    await shop.open();
  });
  afterEach(async () => {
    await shop.assertAllRows();
    const tasks = await getJson<TaskJson[]>(cluster.first, "/tasks");
    const failed = tasks.filter(({ Status }) => /failed|rejected/.test(Status.State ?? ""));
    assert.deepEqual(
      [failed.map(({ Status }) => Status.Err), await oomKillsOn(cluster.first)],
      [[], 0],
    );
  });
  after(async () => await (shop ?? cluster)?.destroy());

  it("is built, deployed and backed up at once while customers order, and no task is killed", async () => {
    appendFileSync(join(shop.folder, "web/Dockerfile"), `RUN python3 -c "b'x' * 100_000_000"\n`);
    await Promise.all([deploy(2), run("volume backup shop_data")]);
    assert.equal(await shop.version(), 2);
  });
});
