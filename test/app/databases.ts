import assert from "node:assert/strict";
import type { Random } from "../../src/base/random.ts";
import { skep } from "../support/cluster/test-cluster.ts";
import type { RealDriver } from "../support/data-scenarios/real-driver.ts";
import { untilAtRest } from "../support/data-scenarios/rest.ts";
import { layerWithProgram } from "../support/images/host-program.ts";
import { buildTestImage } from "../support/images/test-image.ts";
import { until } from "../support/until.ts";
import { loadShopImages } from "./shop-images.ts";

const sql = (row: number) =>
  `create table if not exists t(n int unique); insert into t values (${row}) on conflict do nothing; select count(*) from t`;

/** Each adds a row unless it has it, and prints the number of rows last. */
const clients: Readonly<Record<string, (row: number) => string[]>> = {
  postgres: (row) => ["psql", "-qtAU", "shop", "-c", sql(row)],
  redis: (row) => ["sh", "-c", `redis-cli -e sadd t ${row} && redis-cli -e scard t`],
  sqlite: (row) => [
    "/usr/bin/sqlite3",
    "/db.sqlite3",
    ".dbconfig no_ckpt_on_close on",
    `pragma journal_mode=wal; ${sql(row)}`,
  ],
};

const fileWith = (isNamed: boolean, exitCode: number) => `
x-base: &base
  deploy: { update_config: { monitor: 1s }, rollback_config: { monitor: 1s }, restart_policy: { delay: 200ms } }
  depends_on: { migrate: { condition: service_completed_successfully } }
secrets: { db_password: { file: ./password } }
volumes: { postgres: , redis: }
services:
  migrate:
    image: plain
    command: [sh, -c, "touch /p/migrated /r/migrated; exit ${exitCode}"]
    volumes: [${isNamed ? "postgres:/p, redis:/r" : ""}]
  postgres:
    <<: *base
    image: shop-db:1
    secrets: [db_password]
    volumes: [${isNamed ? "postgres:/var/lib/postgresql/data" : ""}]
  redis:
    <<: *base
    image: shop-redis:1
    command: [redis-server, --dir, /var/lib/redis, --appendonly, "yes", --appendfsync, always]
    volumes: [${isNamed ? "redis:" : ""}/var/lib/redis]
  sqlite: { <<: *base, image: sqlite, command: sleep 99999, stop_signal: SIGKILL, volumes: [./db.sqlite3:/db.sqlite3] }
`;

/** A second stack with PostgreSQL, Redis and SQLite. It shares the faults, drains and moves of a scenario, and has its own edits. */
export class Databases {
  readonly #driver: RealDriver;
  readonly #random: Random;
  #rows = 0;

  constructor(driver: RealDriver, random: Random) {
    this.#driver = driver;
    this.#random = random;
  }

  async start(): Promise<void> {
    const { workers } = this.#driver;
    await loadShopImages(workers);
    const archive = await buildTestImage({
      tag: "sqlite:latest",
      upper: await layerWithProgram("/usr/bin/sqlite3"),
    });
    for (const worker of workers) await worker.api("POST", "/images/load", archive);
    await this.#deploy(false, 0);
    await this.#commit();
  }

  async afterStep(): Promise<void> {
    const chance = (share: number) => this.#random.float() < share;
    if (chance(0.3)) {
      const fails = chance(0.3);
      if (!fails && chance(0.3)) await skep(this.#driver.manager, "stack", "rm", "db");
      await this.#deploy(chance(0.7), Number(fails));
    }
    await this.#commit();
  }

  async #deploy(isNamed: boolean, exitCode: number): Promise<void> {
    const files = {
      "compose.yaml": fileWith(isNamed, exitCode),
      password: "secret",
      "db.sqlite3": "",
    };
    const file = this.#driver.writeProject(files, "db");
    const { isOk, output } = await this.#driver.skep(`deploy --resolve-image never -f ${file}`);
    assert.equal(isOk, exitCode === 0, output);
    await untilAtRest(this.#driver, "all run");
  }

  async #commit(): Promise<void> {
    const { cluster, workers } = this.#driver;
    this.#rows += 1;
    for (const [name, client] of Object.entries(clients)) {
      const ask = async () => {
        const [container] = await cluster.containersOf(`db_${name}`, workers);
        const answer = await container?.daemon.docker("exec", container.id, ...client(this.#rows));
        return answer?.exitCode === 0 && answer.stdout.trim().split("\n").at(-1);
      };
      const count = await until(`an answer of ${name}`, 120_000, ask, 500);
      assert.equal(`${name} has ${count} rows`, `${name} has ${this.#rows} rows`);
    }
  }
}
