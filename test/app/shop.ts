import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { runCommand } from "../../src/base/command.ts";
import { httpGet, skep, TestCluster } from "../support/cluster/test-cluster.ts";
import { projectRoot, type TestDaemon } from "../support/cluster/test-daemon.ts";
import type { TestHost } from "../support/cluster/test-hosts.ts";
import { until } from "../support/until.ts";
import { Customers, type Moment } from "./customers.ts";
import { shopFolder } from "./debian-base.ts";
import { loadShopImages, shopArchive } from "./shop-images.ts";

const port = 8080;
const pageLength = 1000;
const deployTimeoutMs = 300_000;

/**
 * examples/shop with prebuilt.yaml as the stack "shop" of a test cluster, with customers on a further host that runs no
 * daemon.
 */
export class Shop {
  readonly cluster: TestCluster;
  /** The customers' host. */
  readonly outside: TestHost;
  /** A copy of the example, with a password and this suite's compose files. */
  readonly folder: string;
  /** The service that runs PostgreSQL. */
  database = "shop_db";
  readonly #givenUp = new Set<number>();
  #customers: Customers | undefined;

  private constructor(cluster: TestCluster, outside: TestHost) {
    this.cluster = cluster;
    this.outside = outside;
    this.folder = join(outside.stateDir, "shop");
    cpSync(shopFolder, this.folder, { recursive: true });
    for (const file of ["prebuilt.yaml", "traefik.yaml"]) {
      cpSync(join(projectRoot, "test/app", file), join(this.folder, file));
    }
    writeFileSync(join(this.folder, "db-password.txt"), `${randomUUID()}\n`);
  }

  /** Creates a cluster of three managers, and opens the shop there. Always call `destroy` at the end. */
  static async start(): Promise<Shop> {
    await shopArchive();
    const cluster = await TestCluster.create({ managers: 3 });
    try {
      await loadShopImages(cluster.members);
      const shop = await Shop.on(cluster);
      await shop.deploy();
      await shop.open();
      return shop;
    } catch (error) {
      await cluster.destroy();
      throw error;
    }
  }

  /** Prepares a shop on a cluster that has the images. `deploy` and `open` come next. */
  static async on(cluster: TestCluster): Promise<Shop> {
    return new Shop(cluster, await cluster.network.addHost());
  }

  get customers(): Customers {
    return must(this.#customers, "the customers of an open shop");
  }

  /** Runs `skep stack deploy`, waits for the services, and resolves with all that the command has printed. */
  async deploy({
    version = 1,
    by = this.cluster.first,
    overrides = [] as string[],
  } = {}): Promise<string> {
    const files = ["compose.yaml", "prebuilt.yaml", ...overrides].flatMap((file) => ["-c", file]);
    const args = ["stack", "deploy", "--detach=false", ...files, "shop"];
    const { stdout, stderr } = await runCommand(
      join(by.build, "bin/skep"),
      ["-H", `unix://${by.socket}`, ...args],
      {
        cwd: this.folder,
        env: { ...process.env, SHOP_VERSION: String(version) },
        timeoutMs: deployTimeoutMs,
      },
    );
    return stdout + stderr;
  }

  /** Lets the customers in at these nodes, and waits until they are served. They also try the hosts that join `later`. */
  async open(at = this.cluster.members, later: readonly TestDaemon[] = []): Promise<void> {
    this.#customers = new Customers(this.outside, [...at, ...later].map(addressOf));
    await this.customers.served(at.map(addressOf));
  }

  /** The version of the web application that answers. */
  async version(at: TestDaemon = this.cluster.first): Promise<number> {
    const text = await httpGet(this.outside, `http://${addressOf(at)}/health`);
    return Number((JSON.parse(text) as { version: string }).version);
  }

  /** Waits until a service has this many containers, including those that are stopping. */
  async untilContainers(service: string, count: number): Promise<void> {
    const has = async () => (await this.cluster.containersOf(service)).length === count;
    await until(`${count} containers of ${service}`, 120_000, has, 200);
  }

  /** Waits until PostgreSQL runs on one of these daemons, and returns that one. */
  async databaseNode(among: readonly TestDaemon[] = this.cluster.members): Promise<TestDaemon> {
    const find = async () => (await this.cluster.containersOf(this.database, among))[0]?.daemon;
    return await until("the database's container", 120_000, find, 200);
  }

  /**
   * Waits until the shop serves at these nodes, and asserts that its database has every row that was ever acknowledged,
   * once. Resolves with the rows that it has.
   */
  async assertAllRows(at: readonly TestDaemon[] = this.cluster.members): Promise<number[]> {
    // Otherwise a database that is about to be replaced could answer.
    await this.cluster.converged(this.database, 1, {
      timeoutMs: 120_000,
      by: must(at[0], "a node"),
    });
    await this.customers.served(at.map(addressOf));
    const wanted = this.customers.rows("acknowledged").filter((row) => !this.#givenUp.has(row));
    const rows = await this.#storedRows(must(at[0], "a node"));
    const stored = new Set(rows);
    const lost = wanted.filter((row) => !stored.has(row));
    if (lost.length > 0) {
      const tasks = await skep(must(at[0], "a node"), "service", "ps", this.database).catch(String);
      const range = `from ${lost[0]} to ${lost.at(-1)}`;
      assert.fail(
        `${lost.length} of ${wanted.length} acknowledged rows are lost, ${range}\n${tasks}`,
      );
    }
    assert.equal(rows.length, stored.size, "no row is stored twice");
    return rows;
  }

  /** Allows the loss of the rows that were acknowledged between two moments, as a restore of an earlier backup does. */
  giveUp(from: Moment, to: Moment): void {
    for (const row of this.customers.rows("acknowledged", { from, to })) this.#givenUp.add(row);
  }

  async destroy(): Promise<void> {
    this.#customers?.stop();
    await this.cluster.destroy();
  }

  async #storedRows(at: TestDaemon): Promise<number[]> {
    const rows: number[] = [];
    for (let after = 0; ;) {
      const url = `http://${addressOf(at)}/orders?after=${after}`;
      // A replica may still hold a connection to a database that has gone.
      const text = await until(url, 60_000, () => httpGet(this.outside, url).catch(() => ""), 200);
      const page = JSON.parse(text) as { id: number; item: string }[];
      const last = page.at(-1);
      rows.push(...page.map(({ item }) => Number(item.slice("row ".length))));
      if (last === undefined || page.length < pageLength) return rows;
      after = last.id;
    }
  }
}

/** Where customers reach the shop on a node. */
export function addressOf({ host }: TestDaemon): string {
  return `${host.ip}:${port}`;
}
