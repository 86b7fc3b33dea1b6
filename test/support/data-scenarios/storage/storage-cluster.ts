import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, rmSync, statfsSync } from "node:fs";
import { join } from "node:path";
import type { ClusterVolumeJson } from "../../../../src/api/wire/cluster-volume.ts";
import type { VolumeBackupJson } from "../../../../src/api/wire/volume-backup.ts";
import { must } from "../../../../src/base/assert.ts";
import { scriptImage } from "../../cluster/script-service.ts";
import { getJson, nodesOf, skep, TestCluster } from "../../cluster/test-cluster.ts";
import type { TestDaemon } from "../../cluster/test-daemon.ts";
import { until } from "../../until.ts";
import { describeFiles } from "../../volumes/awkward-files.ts";
import { nameOf } from "../../volumes/backup-cluster.ts";
import { mountLoopFileSystem } from "../../volumes/loop-file-system.ts";
import { dataOf, volumesOf } from "../../volumes/moving-service.ts";
import { setQuickRepository } from "../../volumes/quick-repository.ts";
import type { CommandResult } from "../driver.ts";
import { FaultyRepository, wrapRestic } from "./faulty-repository.ts";
import { firstFiles, rowsFile } from "./file-changes.ts";
import type { StorageScenario } from "./scenario.ts";

const mib = 2 ** 20;
const diskMiB = 512;
const timeoutMs = 120_000;
const writer = `while :; do cat /proc/sys/kernel/random/uuid >> /data/${rowsFile}; sleep 0.2; done`;

/** What a volume has at one moment. */
export interface Content {
  /** A line for each file, with its metadata and digest. That of the rows has no digest and no mtime. */
  readonly files: readonly string[];
  readonly rows: string;
}

/** Three hosts with their volumes on loop file systems. The service "db" writes the volume "data". */
export class StorageCluster {
  readonly cluster: TestCluster;
  readonly repository: FaultyRepository;
  /** The node that had the volume when the cluster last came to rest. */
  home: TestDaemon;

  private constructor(cluster: TestCluster, repository: FaultyRepository) {
    this.cluster = cluster;
    this.repository = repository;
    this.home = must(cluster.workers[0], "a worker");
  }

  /** Always call `cluster.destroy` at the end. */
  static async create(
    { fileSystems, keep }: Omit<StorageScenario, "steps">,
    options: { readonly build?: string } = {},
  ): Promise<StorageCluster> {
    const kinds = [...fileSystems];
    const cluster = await TestCluster.create({
      ...options,
      managers: 1,
      workers: 2,
      images: [scriptImage],
      async prepare(daemon) {
        wrapRestic(daemon);
        const kind = must(kinds.shift(), "a file system");
        mountLoopFileSystem(daemon.host, "d/volumes", { kind, sizeMiB: diskMiB });
      },
    });
    try {
      await cluster.heartbeatEvery("60s");
      const { folder, passwordFile } = await setQuickRepository(cluster.first);
      const repository = new FaultyRepository(folder, passwordFile, cluster.daemons);
      const storage = new StorageCluster(cluster, repository);
      await storage.#createService(keep);
      return storage;
    } catch (error) {
      await cluster.destroy();
      throw error;
    }
  }

  /** Counts from the volume's node. */
  host(offset: number): TestDaemon {
    const { daemons } = this.cluster;
    return must(daemons[(daemons.indexOf(this.home) + offset) % daemons.length], "a host");
  }

  async skep(line: string): Promise<CommandResult> {
    const { exitCode, stdout, stderr } = await this.cluster.first.skep(...line.split(" "));
    return { isOk: exitCode === 0, output: stdout + stderr };
  }

  async volume(): Promise<ClusterVolumeJson> {
    const [volume] = await getJson<ClusterVolumeJson[]>(this.cluster.first, "/swarm/volumes/data");
    return must(volume, "the volume");
  }

  /** Those that can be read. */
  backups(): Promise<VolumeBackupJson[]> {
    return getJson(this.cluster.first, "/swarm/volumes/data/backups?partial=1");
  }

  /** Waits until the volume is ready, and the service writes to it. */
  async settle(): Promise<void> {
    const { Hostname } = await until("a ready volume", timeoutMs, async () => {
      const nodes = await nodesOf(this.cluster.first).catch(() => []);
      const volume = await this.volume().catch(() => undefined);
      const areReady = nodes.every(({ Status }) => Status.State === "ready");
      return areReady && volume?.State === "ready" && volume;
    });
    const home = this.cluster.daemons.find((daemon) => nameOf(daemon) === Hostname);
    this.home = must(home, Hostname);
    const rows = () => rowsIn(dataOf(this.home, "data"));
    const before = rows();
    await until(`new rows on ${Hostname}`, timeoutMs, () => rows().length > before.length);
  }

  /** Runs lines of a shell in the volume. */
  change(lines: readonly string[]): void {
    const cwd = dataOf(this.home, "data");
    execFileSync("sh", ["-ec", lines.join("\n")], { cwd, stdio: "pipe" });
  }

  content(node = this.home, volume = "data"): Content {
    const folder = dataOf(node, volume);
    const files = describeFiles(folder).map((line) =>
      line.startsWith(`b'./${rowsFile}`) ? line.split(" ").slice(0, -3).join(" ") : line,
    );
    return { files, rows: rowsIn(folder) };
  }

  /** The free space beyond the 5% that Skep leaves alone. */
  usableMiB(node: TestDaemon): number {
    execFileSync("sync", ["--file-system", volumesOf(node)]);
    const { bavail, blocks, bsize } = statfsSync(volumesOf(node));
    return ((bavail - blocks / 20) * bsize) / mib;
  }

  fill(node: TestDaemon, usableMiB: number): void {
    this.free(node);
    const bytes = Math.floor((this.usableMiB(node) - usableMiB) * mib);
    if (bytes > 0) execFileSync("fallocate", ["-l", String(bytes), ballastOf(node)]);
  }

  free(node: TestDaemon): void {
    rmSync(ballastOf(node), { force: true });
  }

  async #createService(keep: number): Promise<void> {
    const { first } = this.cluster;
    const pin = `node.hostname==${nameOf(this.home)}`;
    await skep(
      first,
      ...["service", "create", "-d", "--name=db", `--constraint=${pin}`, "--stop-signal=KILL"],
      `--mount=src=data,dst=/data,volume-label=skep.backup.keep=${keep}`,
      ...["--restart-delay=100ms", "--update-monitor=100ms", scriptImage.tag, "sh", "-c", writer],
    );
    await this.settle();
    await skep(first, "service", "update", "-d", `--constraint-rm=${pin}`, "db");
    this.change(firstFiles);
    await this.settle();
  }
}

/** The service goes on writing, so further rows may follow the expected ones. */
export function assertContent(found: Content, expected: Content, failure: string): void {
  const only = (sign: string, { files }: Content, other: Content) =>
    files.flatMap((line) => (other.files.includes(line) ? [] : `${sign} ${line.slice(0, 500)}`));
  const differences = [...only("-", expected, found), ...only("+", found, expected)];
  if (!found.rows.startsWith(expected.rows)) differences.push("rows are missing");
  if (differences.length > 0) throw new Error([`${failure}:`, ...differences].join("\n"));
}

function rowsIn(folder: string): string {
  const file = join(folder, rowsFile);
  return existsSync(file) ? readFileSync(file, "latin1") : "";
}

function ballastOf(node: TestDaemon): string {
  return join(volumesOf(node), ".ballast");
}
