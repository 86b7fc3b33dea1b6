import { type Clock, sleep } from "../../../src/base/clock.ts";
import type { BackupReport } from "../../../src/gen/skep/BackupReport.ts";
import type { ReceiveOrder } from "../../../src/gen/skep/ReceiveOrder.ts";
import type { TransferReport } from "../../../src/gen/skep/TransferReport.ts";
import type { VolumeOrder } from "../../../src/gen/skep/VolumeOrder.ts";
import { toTimestamp } from "../../../src/model/time.ts";
import {
  type CommandWithBackup,
  groupBackupCommands,
} from "../../../src/platform/backups/worker/command-groups.ts";
import type { Copy } from "./copies.ts";
import type { Machine } from "./machine.ts";
import { repository, type World } from "./world.ts";

/** The longest upload or download. */
export const transferMsMax = 15_000;

const unreachable = "the repository cannot be reached";

/** The backups and downloads of one run of a daemon. A job ends early when its command is withdrawn. */
export class DataJobs {
  /** By the key of the group. */
  readonly backups = new Map<string, BackupReport[]>();
  /** By the id of the new copy. */
  readonly downloads = new Map<string, TransferReport>();
  readonly #host: Machine;
  readonly #world: World;
  readonly #clock: Clock;

  constructor(host: Machine, world: World, clock: Clock) {
    this.#host = host;
    this.#world = world;
    this.#clock = clock;
  }

  follow(commands: readonly VolumeOrder[]): void {
    const groups = groupBackupCommands(commands);
    for (const key of this.backups.keys()) if (!groups.has(key)) this.backups.delete(key);
    for (const [key, group] of groups) if (!this.backups.has(key)) void this.#backUp(key, group);
    for (const id of this.downloads.keys())
      if (!commands.some(({ receive }) => receive?.copyId === id)) this.downloads.delete(id);
    for (const { name, receive } of commands)
      if (receive && !this.downloads.has(receive.copyId)) void this.#download(name, receive);
  }

  async #backUp(key: string, group: readonly CommandWithBackup[]): Promise<void> {
    const [world, host, clock] = [this.#world, this.#host, this.#clock];
    const reports = group.map(
      ({ backup: { id } }): BackupReport => ({
        ...{ id, phase: "BACKUP_UPLOADING", doneBytes: 0, totalBytes: 0 },
        ...{ result: null, failure: "" },
      }),
    );
    this.backups.set(key, reports);
    const receivedMs = clock.monotonic();
    await sleep(clock, world.between(100, 4_000));
    const ids = group.map(({ backup }) => backup.copyId);
    const instants = ids.flatMap((id) => {
      const copy = this.#find(id);
      return copy?.state === "COPY_ACTIVE" ? { ...copy, copy, atMs: world.nowMs } : [];
    });
    const lateMs = world.mistake === "backup dated late" ? 300_000 : 0;
    const capturedAfterMs = Math.floor(clock.monotonic() - receivedMs) + lateMs;
    const facts = {
      at: toTimestamp(clock.now() + lateMs),
      pauseMs: 0,
      warning: "",
      capturedAfterMs,
    };
    const isUploaded = await this.#useRepository();
    if (this.backups.get(key) !== reports) return;
    const hasFailed = !isUploaded || instants.length < ids.length;
    world.note(hasFailed ? "backup failed" : "backup", host);
    const ended = reports.map((report, index) => {
      const instant = instants[index];
      if (hasFailed || instant === undefined) return { ...report, failure: unreachable };
      const snapshotId = String(world.snapshots.size).padStart(64, "0");
      world.snapshots.set(snapshotId, { ...instant, uploadedAtMs: world.nowMs });
      return { ...report, result: { ...facts, snapshotId } };
    });
    this.backups.set(key, ended);
  }

  async #download(name: string, order: ReceiveOrder): Promise<void> {
    const [world, host] = [this.#world, this.#host];
    const { transferId, copyId: id, stage } = order;
    const progress = { isDone: false, copiedBytes: 0, totalBytes: 0, failure: "" };
    const report = { transferId, copyId: id, stage, ...progress };
    this.downloads.set(id, report);
    const empty = { isSealed: false, writtenMs: 0, servedMs: 0 };
    const copy: Copy = this.#find(id) ?? { id, name, state: "COPY_INCOMING", ...empty };
    host.copies.add(copy);
    if (copy.state === "COPY_INCOMING") {
      world.note("download begun", host, name);
      const isDownloaded = await this.#useRepository();
      if (this.downloads.get(id) !== report || world.mistake === "restore hangs") return;
      const source = world.snapshots.get(order.snapshotId);
      if (!isDownloaded || source === undefined) {
        world.note("download failed", host, name);
        return void this.downloads.set(id, { ...report, failure: unreachable });
      }
      const { writtenMs, servedMs } = source;
      Object.assign(copy, { state: "COPY_ASIDE", source, writtenMs, servedMs });
      world.note("download done", host, name);
    }
    this.downloads.set(id, { ...report, isDone: true });
  }

  async #useRepository(): Promise<boolean> {
    await sleep(this.#clock, this.#world.between(500, transferMsMax));
    return this.#world.network.connects(this.#host.name, repository);
  }

  #find(id: string): Copy | undefined {
    return [...this.#host.copies].find((copy) => copy.id === id);
  }
}
