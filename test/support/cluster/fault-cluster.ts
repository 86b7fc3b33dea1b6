import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import { existsSync, readdirSync, rmSync, statfsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { until } from "../until.ts";
import {
  backupEnded,
  backupStatusOf,
  frozenCheck,
  hasScratchCopy,
} from "../volumes/backup-cluster.ts";
import { dataOf, MovingService, volumesOf } from "../volumes/moving-service.ts";
import { startSftp } from "../volumes/repositories.ts";
import { scriptImage } from "./script-service.ts";
import { nodeIdOf, nodesOf, skep, TestCluster } from "./test-cluster.ts";
import type { TestDaemon } from "./test-daemon.ts";

export type MoveStep = "first pass" | "stop of the task" | "last pass" | "switch";
export const backupSteps = ["first pass", "frozen pass", "upload"] as const;

/** A move or backup that stays in one of its steps. */
export interface Held {
  readonly source: TestDaemon;
  readonly target: TestDaemon;
  /** Lets it go on. */
  release(): Promise<void>;
}

/** Three managers, two workers with small disks for the volumes of a `MovingService`, and a small repository on SFTP. */
export class FaultCluster {
  readonly cluster: TestCluster;
  readonly db: MovingService;
  /** The file system of the repository. */
  readonly repositoryDisk: string;
  /** The content of the file "ballast" in the volume "data". */
  ballast = randomBytes(6e6);
  #leader: TestDaemon;
  #killed: TestDaemon | undefined;

  constructor(cluster: TestCluster) {
    this.cluster = cluster;
    this.db = new MovingService(cluster, ["data", "extra"]);
    this.repositoryDisk = join(cluster.first.host.stateDir, "disk");
    this.#leader = cluster.first;
  }

  static async create(): Promise<FaultCluster> {
    return new FaultCluster(
      await TestCluster.create({ managers: 3, workers: 2, images: [scriptImage] }),
    );
  }

  async start(): Promise<void> {
    const giveSmallDisk = async (node: TestDaemon) => {
      await node.stop();
      mountSmallDisk(volumesOf(node));
      await node.start();
    };
    await Promise.all(this.cluster.workers.map(giveSmallDisk));
    await Promise.all([this.db.create(), this.#setRepository()]);
    this.#writeBallast((await this.db.ends()).source);
  }

  /** Kills the leader, which stays dead until `repair`. */
  async killLeader(): Promise<void> {
    this.#killed = this.#leader;
    this.db.manager = this.cluster.otherManager(this.#leader);
    await this.#leader.stop("SIGKILL");
  }

  /** Brings the leader back, and empties the disks that were filled. */
  async repair(): Promise<void> {
    for (const disk of [this.repositoryDisk, ...this.cluster.workers.map(volumesOf)]) unfill(disk);
    await this.#killed?.start();
    this.#killed = undefined;
  }

  /** A slow link holds a move in the middle of the ballast, and a task that does not end holds it before the last pass. */
  async moveHeldIn(step: MoveStep): Promise<Held> {
    const { source, target } = await this.db.ends();
    const hold = join(this.db.shared, "hold");
    const tc = (words: string) =>
      source.host.exec(["tc", "qdisc", "replace", "dev", "eth0", "root", ...words.split(" ")]);
    const slowDown = () => tc("tbf rate 4mbit burst 64k latency 100ms");
    const release = async () => {
      rmSync(hold, { force: true });
      await tc("pfifo");
    };
    if (step === "first pass") await slowDown();
    else writeFileSync(hold, "");
    await this.#request(`move?node=${await nodeIdOf(target)}`);
    const freeBefore = freeBytesOf(target);
    if (step === "first pass") {
      await until("the ballast", 90_000, () => freeBefore - freeBytesOf(target) > 500_000);
      return { source, target, release };
    }
    await until("the seal", 90_000, () => existsSync(join(volumesOf(source), "data/sealed")));
    if (step === "last pass") {
      this.#writeBallast(source);
      await slowDown();
      rmSync(hold);
      await until(
        "the end of the task",
        90_000,
        async () => (await this.cluster.containersOf("db", [source]).catch(() => [1])).length === 0,
      );
    }
    if (step === "switch") {
      // The target is about to report its complete copies.
      const copies = join(volumesOf(target), ".copies");
      const isIncoming = (id: string) => existsSync(join(copies, id, "incoming"));
      rmSync(hold);
      await until("complete copies", 90_000, () => !readdirSync(copies).some(isIncoming), 2);
    }
    return { source, target, release };
  }

  /** Stops the daemon of the volume's node within a step. A busy machine may miss the step, and then needs another backup. */
  async backupHeldIn(step: (typeof backupSteps)[number]): Promise<Held> {
    const { source, target } = await this.db.ends();
    let isFrozen = () => false;
    const hasCopy = () => hasScratchCopy(source);
    const phase = async () => (await backupStatusOf(this.db.manager))?.Running?.Phase;
    const isInStep = {
      "first pass": async () => hasCopy() && !isFrozen() && (await phase()) === "copying",
      "frozen pass": async () => isFrozen(),
      upload: async () => (await phase()) === "uploading" && hasCopy(),
    }[step];
    const release = async () => source.signal("SIGCONT");
    for (let attempt = 0; attempt < 3; attempt += 1) {
      await this.cluster.converged("db", 1, { timeoutMs: 90_000, by: this.db.manager });
      isFrozen = await frozenCheck(this.cluster, source);
      await this.#request("backup");
      await until("the copy", 90_000, hasCopy, 2);
      await until(step, 90_000, async () => !hasCopy() || (await isInStep()), 5);
      source.signal("SIGSTOP");
      if (await isInStep()) return { source, target, release };
      await release();
      await backupEnded(this.db.manager, source);
    }
    assert.fail(`three backups have passed their ${step} unseen`);
  }

  // The leader refuses until it has learned that the fault of the case before is over.
  async #request(what: string): Promise<void> {
    const { manager } = this.db;
    const isAccepted = async () =>
      (await manager.api("POST", `/swarm/volumes/data/${what}`)).status === 200;
    this.#leader = await until(
      "three managers",
      90_000,
      async () => {
        const nodes = await nodesOf(manager).catch(() => []);
        const reachable = nodes.filter((node) => node.ManagerStatus?.Reachability === "reachable");
        return reachable.length === 3 && (await this.cluster.leader(manager));
      },
      200,
    );
    await until(what, 90_000, isAccepted, 200);
  }

  #writeBallast(node: TestDaemon): void {
    this.ballast = randomBytes(this.ballast.length);
    writeFileSync(join(dataOf(node, "data"), "ballast"), this.ballast);
  }

  async #setRepository(): Promise<void> {
    const { first } = this.cluster;
    mountSmallDisk(this.repositoryDisk);
    const server = await startSftp(first.host);
    for (const [Name, text] of Object.entries({ restic: "password", ssh: server.privateKey })) {
      await first.api("POST", "/secrets/create", {
        Name,
        Data: Buffer.from(text).toString("base64"),
      });
    }
    const location = server.location.replace(
      server.folder,
      join(this.repositoryDisk, "repository"),
    );
    const keys = ["--sftp-key-secret=ssh", `--sftp-host-key=${server.hostKeyFile}`];
    await skep(first, "swarm", "repository", "set", location, "--password-secret=restic", ...keys);
  }
}

/** Takes all free space of a small disk. */
export function fill(disk: string): void {
  assert.throws(() => writeFileSync(join(disk, ".filler"), Buffer.alloc(128 * 2 ** 20)), /ENOSPC/);
}

export function unfill(disk: string): void {
  rmSync(join(disk, ".filler"), { force: true });
}

function mountSmallDisk(folder: string): void {
  execFileSync("mount", ["-t", "tmpfs", "-o", "size=128m,X-mount.mkdir", "small", folder]);
}

function freeBytesOf(node: TestDaemon): number {
  const { bavail, bsize } = statfsSync(volumesOf(node));
  return bavail * bsize;
}
