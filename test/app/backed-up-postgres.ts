import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { runCommand } from "../../src/base/command.ts";
import { binaries, type TestDaemon } from "../support/cluster/test-daemon.ts";
import { until } from "../support/until.ts";
import { loadShopImages } from "./shop-images.ts";

const timeoutMs = 3_600_000;

const composeFile = `
x-skep-backup: { schedule: "0 0 29 2 *", keep: daily=7 weekly=4 }
secrets: { db_password: { file: ./password } }
volumes: { data: }
services:
  db:
    image: shop-db:1
    secrets: [db_password]
    volumes: [data:/var/lib/postgresql/data]
`;

/** PostgreSQL on one manager. Its volume "shop_data" has the retention that the data guide suggests. */
export class BackedUpPostgres {
  readonly #daemon: TestDaemon;

  constructor(daemon: TestDaemon) {
    this.#daemon = daemon;
  }

  /** A path in the host's folder, such as "repository" or "password". */
  at(path: string): string {
    return join(this.#daemon.host.stateDir, path);
  }

  async deploy(): Promise<void> {
    await loadShopImages([this.#daemon]);
    writeFileSync(this.at("password"), "password");
    writeFileSync(this.at("compose.yml"), composeFile);
    await this.run(`stack deploy -c ${this.at("compose.yml")} --resolve-image=never shop`);
    await this.ready();
  }

  async setRepository(): Promise<void> {
    await this.run(`secret create restic ${this.at("password")}`);
    await this.run(`swarm repository set ${this.at("repository")} --password-secret=restic`);
  }

  async ready(): Promise<void> {
    const answers = () =>
      this.run("service exec shop_db pg_isready -h 127.0.0.1").then(Boolean, () => false);
    await until("PostgreSQL answers", 180_000, answers, 2_000);
  }

  sql(...statements: string[]): Promise<string> {
    return this.run(
      "service exec shop_db psql -v ON_ERROR_STOP=1 -qtAU shop",
      ...statements.flatMap((text) => ["-c", text]),
    );
  }

  /** Resolves with the backup's id. */
  backUp(): Promise<string> {
    return this.run("volume backup -q shop_data");
  }

  /** Runs skep with the words of `line`, and with time for large volumes. */
  async run(line: string, ...more: string[]): Promise<string> {
    const args = ["-H", `unix://${this.#daemon.socket}`, ...line.split(" "), ...more];
    return (await runCommand(binaries.skep, args, { timeoutMs })).stdout.trim();
  }
}
