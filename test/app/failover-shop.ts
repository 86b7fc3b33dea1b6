import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { cpSync } from "node:fs";
import { request } from "node:http";
import { join } from "node:path";
import { connect } from "node:tls";
import { runCommand } from "../../src/base/command.ts";
import { httpGet, TestCluster } from "../support/cluster/test-cluster.ts";
import { binaries, type TestDaemon } from "../support/cluster/test-daemon.ts";
import type { TestHost } from "../support/cluster/test-hosts.ts";
import { connectFrom } from "../support/networks/connect-from.ts";
import { setCable, soleHolder } from "../support/networks/floating.ts";
import { until } from "../support/until.ts";
import { failoverBase, shopFolder } from "./debian-base.ts";
import { cutPower, switchOn } from "./host-faults.ts";
import { importRoot } from "./shop-images.ts";
import { SteadyRequests } from "./steady-requests.ts";

export const floatingIp = "10.77.0.100";
const site = "shop.example.com";
const waitMs = 240_000;

/** What a host can lose. The kernel of a test host outlives its power, so its cable is pulled then too. */
export const plugs = {
  power: {
    async pull(node: TestDaemon): Promise<void> {
      await setCable(node.host, "down");
      await cutPower(node);
    },
    restore: switchOn,
  },
  link: {
    pull: ({ host }: TestDaemon) => setCable(host, "down"),
    restore: ({ host }: TestDaemon) => setCable(host, "up"),
  },
};

/** examples/shop/compose.failover.yaml on three managers, with customers who know only the floating address. */
export class FailoverShop {
  readonly cluster: TestCluster;
  readonly pages = new SteadyRequests(100, () => this.#ask("/"));
  readonly orders = new SteadyRequests(250, (row) => this.#ask("/orders", `item=${row}`));
  readonly #outside: TestHost;

  private constructor(cluster: TestCluster, outside: TestHost) {
    this.cluster = cluster;
    this.#outside = outside;
  }

  /** Deploys the example as its README says. Always call `destroy` at the end. */
  static async start(): Promise<FailoverShop> {
    const base = await failoverBase();
    const cluster = await TestCluster.create({ managers: 3 });
    try {
      const outside = await cluster.network.addHost();
      const cwd = join(outside.stateDir, "shop");
      cpSync(shopFolder, cwd, { recursive: true });
      await importRoot(cluster.first, base);
      for (const line of [
        "secret create db_password -",
        `swarm address add ${floatingIp}`,
        "deploy -f compose.failover.yaml --resolve-image never",
      ]) {
        const args = ["-H", `unix://${cluster.first.socket}`, ...line.split(" ")];
        await runCommand(binaries.skep, args, {
          cwd,
          input: `${randomUUID()}\n`,
          timeoutMs: 900_000,
        });
      }
      return new FailoverShop(cluster, outside);
    } catch (error) {
      await cluster.destroy();
      throw error;
    }
  }

  /** Waits until new pages and orders succeed steadily. */
  async served(): Promise<void> {
    const nowMs = performance.now();
    await Promise.all([this.pages.pauseSince(nowMs), this.orders.pauseSince(nowMs)]).catch(
      (error) => this.#explain(error),
    );
  }

  /** Waits until the shop can lose a host again. */
  async whole(): Promise<void> {
    const { cluster } = this;
    const hasStandbys = async () => {
      for (const name of ["etcd", "postgres", "db", "web"]) {
        await cluster.converged(`shop_${name}`, 3, { timeoutMs: waitMs });
      }
      const states = (await this.primary())?.standbys ?? [];
      return states.includes("streaming sync") && states.includes("streaming async");
    };
    await until("a primary with two standbys", waitMs, hasStandbys, 1_000).catch((error) =>
      this.#explain(error),
    );
    await soleHolder(floatingIp, cluster.members);
  }

  /** The node on which Patroni has the primary, if any. */
  async primary(): Promise<{ node: TestDaemon; standbys: string[] } | undefined> {
    for (const { daemon, pid } of await this.cluster
      .containersOf("shop_postgres")
      .catch(() => [])) {
      const text = await httpGet(pid, "http://127.0.0.1:8008/primary").catch(() => "");
      if (text === "") continue;
      const { replication = [] } = JSON.parse(text) as {
        replication?: { state: string; sync_state: string }[];
      };
      return { node: daemon, standbys: replication.map((one) => `${one.state} ${one.sync_state}`) };
    }
    return undefined;
  }

  /** Asserts that the database has every acknowledged order, and none twice. Resolves with their number. */
  async assertAllRows(): Promise<number> {
    const wanted = this.orders.acknowledged;
    const rows: { id: number; item: string }[] = [];
    for (let before = -1; before < 0 || rows.length - before === 1000;) {
      before = rows.length;
      const read = () => this.#ask(`/orders?after=${rows.at(-1)?.id ?? 0}`).catch(() => "");
      rows.push(...JSON.parse(await until("the orders", waitMs, read, 250)));
    }
    const stored = new Set(rows.map(({ item }) => Number(item)));
    assert.deepEqual(
      wanted.filter((row) => !stored.has(row)),
      [],
      "acknowledged orders are lost",
    );
    assert.equal(stored.size, rows.length, "an order is stored twice");
    return wanted.length;
  }

  async destroy(): Promise<void> {
    this.pages.stop();
    this.orders.stop();
    await this.cluster.destroy();
  }

  /** Throws the error with the logs. A node that is cut off has none to show. */
  async #explain(error: unknown): Promise<never> {
    const read = (node: TestDaemon) => node.skep("stack", "logs", "--tail=40", "shop");
    const logs = await Promise.all(this.cluster.members.map(read));
    throw new Error(`${error}\n${logs.find(({ stdout }) => stdout !== "")?.stdout}`);
  }

  async #ask(path: string, form?: string): Promise<string> {
    const socket = connectFrom(`/run/netns/${this.#outside.name}`, floatingIp, 443);
    const call = request({
      createConnection: () => connect({ socket, servername: site, rejectUnauthorized: false }),
      method: form === undefined ? "GET" : "POST",
      path,
      headers: { host: site, "content-type": "application/x-www-form-urlencoded" },
      signal: AbortSignal.timeout(15_000),
    });
    const [answer] = await once(call.on("error", () => {}).end(form), "response");
    const body = Buffer.concat(await answer.toArray()).toString();
    if (answer.statusCode >= 300) throw new Error(`${answer.statusCode} ${body}`);
    return body;
  }
}
