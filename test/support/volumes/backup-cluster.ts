import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { ClusterVolumeJson } from "../../../src/api/wire/cluster-volume.ts";
import type { BackupStatusJson, VolumeBackupJson } from "../../../src/api/wire/volume-backup.ts";
import { must } from "../../../src/base/assert.ts";
import { freezerFile, isFrozenText } from "../../../src/runtime/cgroups/cgroup-paths.ts";
import { scriptImage } from "../cluster/script-service.ts";
import { getJson, skep, TestCluster } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { until } from "../until.ts";

// At any instant the file "a" has as many lines as "z", or one more. rsync copies them far apart.
const writer = "while :; do echo >> /data/a; echo >> /data/z; sleep 0.01; done";
const cgroupVersion = existsSync("/sys/fs/cgroup/cgroup.controllers") ? "v2" : "v1";

/** A manager and two workers, of which `small` has 64 MB for volumes. The service "db" writes the volume "data". */
export class BackupCluster {
  readonly cluster: TestCluster;
  readonly manager: TestDaemon;
  readonly large: TestDaemon;
  readonly small: TestDaemon;
  readonly repository: string;
  readonly passwordFile: string;

  private constructor(cluster: TestCluster) {
    this.cluster = cluster;
    this.manager = cluster.first;
    this.large = must(cluster.workers[0], "a worker");
    this.small = must(cluster.workers[1], "a second worker");
    this.repository = join(this.manager.host.stateDir, "repository");
    this.passwordFile = join(this.manager.host.stateDir, "password");
  }

  static async create(): Promise<BackupCluster> {
    const made = new BackupCluster(
      await TestCluster.create({ managers: 1, workers: 2, images: [scriptImage] }),
    );
    await made.small.stop();
    const folder = made.volumesOf(made.small);
    execFileSync("mount", ["-t", "tmpfs", "-o", "size=64m,X-mount.mkdir", "small", folder]);
    await made.small.start();
    await skep(made.manager, "node", "update", "--availability=drain", nameOf(made.manager));
    return made;
  }

  async setRepository(): Promise<void> {
    writeFileSync(this.passwordFile, "password");
    await skep(this.manager, "secret", "create", "restic", this.passwordFile);
    await skep(
      this.manager,
      "swarm",
      "repository",
      "set",
      this.repository,
      "--password-secret=restic",
    );
  }

  /** Creates "db" on a node, and leaves it free to go elsewhere. Its health check bears no failure. Returns stderr. */
  async createService(node: TestDaemon, ...labels: string[]): Promise<string> {
    const other = nameOf(node === this.large ? this.small : this.large);
    const mount = ["src=data,dst=/data", ...labels.map((label) => `volume-label=${label}`)];
    await skep(this.manager, "node", "update", "--availability=pause", other);
    const { exitCode, stderr } = await this.manager.skep(
      ...["service", "create", "-d", "--name=db", `--mount=${mount.join()}`],
      ...["--stop-grace-period=0s", "--restart-delay=1s", "--health-cmd=true"],
      ...["--health-interval=300ms", "--health-retries=1", "--health-timeout=20s"],
      ...[scriptImage.tag, "sh", "-c", writer],
    );
    assert.equal(exitCode, 0, stderr);
    await this.writes(node);
    await skep(this.manager, "node", "update", "--availability=active", other);
    await until("the volume has a size", 60_000, async () => (await this.volume()).Size > 0);
    return stderr;
  }

  volumesOf(node: TestDaemon): string {
    return join(node.host.stateDir, "d/volumes");
  }

  dataOf(node: TestDaemon, ...path: string[]): string {
    return join(this.volumesOf(node), "data/_data", ...path);
  }

  /** Resolves when the task on this node has written more. */
  async writes(node: TestDaemon): Promise<void> {
    const file = this.dataOf(node, "z");
    const lines = () => (existsSync(file) ? readFileSync(file).length : 0);
    const before = lines();
    await until(`the task on ${nameOf(node)} writes`, 90_000, () => lines() > before);
  }

  async volume(): Promise<ClusterVolumeJson> {
    const [volume] = await getJson<ClusterVolumeJson[]>(this.manager, "/swarm/volumes/data");
    return must(volume, "the volume");
  }

  status(): Promise<BackupStatusJson> {
    return getJson(this.manager, "/swarm/volumes/data/backup");
  }

  backups(): Promise<VolumeBackupJson[]> {
    return getJson(this.manager, "/swarm/volumes/data/backups");
  }

  ended(node: TestDaemon): Promise<BackupStatusJson> {
    return backupEnded(this.manager, node);
  }
}

/** Returns a check of whether the node's present container of "db" is frozen. */
export async function frozenCheck(cluster: TestCluster, node: TestDaemon): Promise<() => boolean> {
  const [container] = await cluster.containersOf("db", [node]);
  const file = freezerFile(cgroupVersion, `${node.host.cgroup}/${container?.id}`);
  return () => isFrozenText(readFileSync(file, "utf8"));
}

/** Undefined while there is no leader. */
export function backupStatusOf(manager: TestDaemon): Promise<BackupStatusJson | undefined> {
  return getJson<BackupStatusJson>(manager, "/swarm/volumes/data/backup").catch(() => undefined);
}

/** Whether a backup has a scratch folder on the node. */
export function hasScratchCopy({ host }: TestDaemon): boolean {
  const scratch = join(host.stateDir, "d/volumes/.backup");
  return existsSync(scratch) && readdirSync(scratch).length > 0;
}

/** Waits until no backup of "data" is pending, and the node has no copy of one left. */
export async function backupEnded(
  manager: TestDaemon,
  node: TestDaemon,
): Promise<BackupStatusJson> {
  const check = async () => {
    const status = await backupStatusOf(manager);
    return status?.Pending.length === 0 && !hasScratchCopy(node) && status;
  };
  return await until("the backup has ended", 120_000, check, 200);
}

/** The hostname of a daemon's node. */
export function nameOf({ host }: TestDaemon): string {
  return host.name.replace(/^.*-/, "");
}
