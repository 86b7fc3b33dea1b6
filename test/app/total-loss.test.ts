import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { cpSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { runCommand } from "../../src/base/command.ts";
import { TestCluster } from "../support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../support/cluster/test-daemon.ts";
import type { TestHost } from "../support/cluster/test-hosts.ts";
import { readmeCommands } from "../support/manual/readme-commands.ts";
import { until } from "../support/until.ts";
import { shopFolder } from "./debian-base.ts";
import { cutPower } from "./host-faults.ts";
import { importBase } from "./shop-images.ts";

const site = "shop.example.com";
const slowMs = 600_000;

// Each case continues with what the one before has left.
describe("the shop, when all hosts and the project's folder are lost", function () {
  this.timeout(1_800_000);
  let cluster: TestCluster;
  /** Has the repository and its password, and the root certificate that visitors trusted before. */
  let outside: TestHost;
  let manager: TestDaemon;
  let worker: TestDaemon;
  const at = (name: string) => join(outside.stateDir, name);

  async function type(on: TestDaemon, line: string, cwd = outside.stateDir): Promise<string> {
    const [program, ...args] = line.replace("/mnt/backups", at("backups")).trim().split(/ +/);
    assert.equal(program, "skep");
    return (
      await runCommand(binaries.skep, ["-H", `unix://${on.socket}`, ...args], {
        cwd,
        timeoutMs: slowMs,
      })
    ).stdout;
  }

  function visit({ host }: TestDaemon, path: string, ...more: string[]): Promise<string> {
    const curl = ["curl", "-fsS", "--noproxy", "*", "--max-time", "20", "--cacert", at("root.pem")];
    const args = [
      ...curl,
      "--resolve",
      `${site}:443:${host.ip}`,
      `https://${site}${path}`,
      ...more,
    ];
    return until(`the page ${path}`, slowMs, () => outside.exec(args).catch(() => ""), 1_000);
  }

  before(async () => {
    cluster = await TestCluster.create({ managers: 1, spares: 2 });
    outside = await cluster.network.addHost();
    manager = must(cluster.spares[0], "a new host");
    worker = must(cluster.spares[1], "a second new host");
    const old = cluster.first;
    await importBase(old);
    cpSync(shopFolder, at("shop"), { recursive: true });
    for (const name of ["password.txt", "shop/db.txt"]) writeFileSync(at(name), randomUUID());
    await type(old, "skep secret create db_password shop/db.txt");
    await type(old, "skep secret create restic password.txt");
    await type(old, "skep swarm repository set /mnt/backups --password-secret restic");
    await type(old, "skep deploy", at("shop"));
    const page = at("shop/web/index.html");
    writeFileSync(page, readFileSync(page, "utf8").replace("<h1>Shop", "<h1>Honey shop"));
    await type(old, "skep deploy", at("shop"));
    writeFileSync(at("root.pem"), await type(old, "skep swarm site-ca"));
    await visit(old, "/orders", "--data", "item=honey");
    await type(old, "skep volume backup shop_data");
    await type(old, "skep swarm repository backup");
    await cutPower(old);
    rmSync(at("shop"), { recursive: true });
  });
  after(() => cluster?.destroy());

  it("is served by HTTPS again after the manual's steps", async () => {
    const [first = [], then = []] = readmeCommands(
      "A new cluster from the repository",
      "docs/reference/swarm-backups.md",
    );
    let printed = "";
    for (const line of first) printed += await type(manager, line);
    await type(worker, must(/skep swarm join --token .*/.exec(printed), "a join command")[0]);
    for (const line of then) await type(manager, line);
    for (const node of [manager, worker]) {
      assert.match(await visit(node, "/"), /<h1>Honey shop/);
      assert.match(await visit(node, "/orders"), /honey/);
    }
  });

  it("rolls back to a release whose image no new host has had", async () => {
    await type(manager, "skep stack rollback shop");
    assert.match(await visit(worker, "/"), /<h1>Shop/);
    assert.match(await visit(worker, "/orders"), /honey/);
  });
});
