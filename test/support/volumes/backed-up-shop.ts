import { randomBytes } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { VolumeBackupJson } from "../../../src/api/wire/volume-backup.ts";
import { must } from "../../../src/base/assert.ts";
import { scriptImage } from "../cluster/script-service.ts";
import { getJson, skep, type TestCluster } from "../cluster/test-cluster.ts";
import { until } from "../until.ts";

/** The stack "shop" on the last node of a cluster. Its volume "shop_db" has one file. */
export class BackedUpShop {
  readonly cluster: TestCluster;
  readonly repository: string;
  readonly passwordFile: string;
  readonly #file: string;

  constructor(cluster: TestCluster) {
    this.cluster = cluster;
    this.repository = join(cluster.first.host.stateDir, "repository");
    this.passwordFile = join(cluster.first.host.stateDir, "password");
    this.#file = join(
      must(cluster.members.at(-1), "a node").host.stateDir,
      "d/volumes/shop_db/_data/file",
    );
  }

  run(line: string): Promise<string> {
    return skep(this.cluster.first, ...line.split(" "));
  }

  async deploy(keep = 1): Promise<void> {
    const db = {
      ...{
        image: scriptImage.tag,
        command: "sleep 10000",
        stop_signal: "SIGKILL",
        volumes: ["db:/data"],
      },
      deploy: { placement: { constraints: [`node.hostname==h${this.cluster.members.length}`] } },
    };
    const labels = { "skep.backup": "0 0 29 2 *", "skep.backup.keep": keep };
    const file = join(this.cluster.first.host.stateDir, "compose.yml");
    writeFileSync(file, JSON.stringify({ services: { db }, volumes: { db: { labels } } }));
    await this.run(`stack deploy -c ${file} --resolve-image=never --detach=false shop`);
  }

  async setRepository(): Promise<void> {
    writeFileSync(this.passwordFile, "password");
    await this.run(`secret create restic ${this.passwordFile}`);
    await this.run(`swarm repository set ${this.repository} --password-secret=restic`);
  }

  /** Gives the file new content, and returns that. */
  write(bytes: number): Buffer {
    writeFileSync(this.#file, randomBytes(bytes));
    return readFileSync(this.#file);
  }

  async backUp(): Promise<string> {
    return (await this.run("volume backup -q shop_db")).trim();
  }

  /** Restores the volume, and returns the file. */
  async restored(id = ""): Promise<Buffer> {
    this.write(1);
    await this.run(`volume restore shop_db${id && ` --at=${id}`}`);
    return readFileSync(this.#file);
  }

  backups(): Promise<VolumeBackupJson[]> {
    return getJson(this.cluster.first, "/swarm/volumes/shop_db/backups");
  }

  async backupIds(): Promise<string[]> {
    return (await this.backups()).map(({ ID }) => ID.slice(0, 8));
  }

  async untilStatus(want: RegExp): Promise<void> {
    const says = async () => want.test((await this.cluster.first.skep("status")).stdout);
    await until(`the status says ${want}`, 240_000, says, 2_000);
  }
}
