import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { systemClock as clock } from "../../../src/base/clock.ts";
import { silentLogger as log } from "../../../src/base/log.ts";
import { systemRandom as random } from "../../../src/base/random.ts";
import type { RepositoryAccess } from "../../../src/gen/skep/RepositoryAccess.ts";
import type { BackupRequest } from "../../../src/platform/backups/restic/backup-command.ts";
import { Restic } from "../../../src/platform/backups/restic/restic.ts";
import { SnapshotCache } from "../../../src/platform/backups/restic/snapshot-cache.ts";
import { backUp } from "../../../src/platform/backups/worker/back-up.ts";
import { Baselines } from "../../../src/platform/backups/worker/baselines.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import { until } from "../until.ts";
import { describeFiles, makeAwkwardFiles } from "./awkward-files.ts";
import { cheapKey } from "./cheap-key.ts";
import { type FileSystemKind, mountLoopFileSystem } from "./loop-file-system.ts";

export const call = { signal: new AbortController().signal };
const none = Buffer.alloc(0);

/** Scripts that run in the volume at the steps of a backup. One that fails makes the step fail. */
export interface BackupHooks {
  readonly afterSurvey?: string;
  readonly beforeLiveUpload?: string;
  readonly afterLiveUpload?: string;
  /** Runs between the listing and rsync of the first live pass. */
  readonly inLivePass?: string;
  readonly beforePause?: string;
  /** Runs after the last pass, while the volume counts as frozen. */
  readonly afterPause?: string;
  readonly beforeUpload?: string;
}

class HookedRestic extends Restic {
  /** How many files the last snapshot of a folder took from its parent. */
  reused = 0;
  /** The same for the last snapshot of the live volume; undefined if the last backup made none. */
  reusedLive: number | undefined;
  hook: (step: keyof BackupHooks) => void = () => {};

  override async backup(...args: Parameters<Restic["backup"]>): ReturnType<Restic["backup"]> {
    const { source, liveFolder, timeMs }: BackupRequest = args[1];
    if (liveFolder !== undefined) this.hook("beforeLiveUpload");
    else if ("folder" in source && timeMs !== undefined) this.hook("beforeUpload");
    const result = await super.backup(...args);
    if ("folder" in source) this.reused = result.unmodifiedFiles;
    if (liveFolder === undefined) return result;
    this.reusedLive = result.unmodifiedFiles;
    this.hook("afterLiveUpload");
    return result;
  }
}

/** A node's backup code with real rsync and restic, for one volume of awkward files on a disk of 320 MiB. */
export class BackupNode {
  readonly access: RepositoryAccess;
  readonly restic: HookedRestic;
  baselines: Baselines;
  lastBackupId = "";
  readonly #host: TestHost;

  constructor(host: TestHost, kind: FileSystemKind, program: string) {
    this.#host = host;
    mkdirSync(join(mountLoopFileSystem(host, "disk", { kind }), "data"));
    makeAwkwardFiles(this.at("disk/data"));
    // restic saves no sockets, and 0.14 restores no holes.
    this.shell("rm socket holes; head -c 4M /dev/urandom > large; touch empty");
    this.shell("mkdir a b; echo a > a/file; echo b > b/file; touch -r a/file b/file");
    this.access = {
      ...{ location: this.at("repository"), repositoryId: "", password: Buffer.from("password") },
      ...{ s3AccessKey: none, s3SecretKey: none, s3Region: "", s3Ca: none },
      ...{ sftpKey: none, sftpHostKeys: [], keyId: "", host: "swarm", earlierHosts: [] },
    };
    this.restic = new HookedRestic({ folder: this.at("restic"), program }, { clock, random });
    this.baselines = new Baselines({ copies: this.#copies(), log, ...call });
  }

  at(path: string): string {
    return join(this.#host.stateDir, path);
  }

  /** Runs a script in the volume. */
  shell(script: string): string {
    return execFileSync("sh", ["-ec", script], { cwd: this.at("disk/data"), encoding: "utf8" });
  }

  fileCount(): number {
    return this.shell("find . -type f -printf x").length;
  }

  /** The space that backups take on the disk. */
  scratchKiB(): number {
    return Number.parseInt(this.shell("du -skc ../.backup* | tail -n 1"), 10);
  }

  /** Files that have changed in the last three seconds are always copied again, which would hide a missed change. */
  async settle(): Promise<void> {
    const isSettled = () => this.shell("find . -newerct '3 seconds ago' -printf x") === "";
    await until("no recent change", 30_000, isSettled, 500);
  }

  async createRepository(): Promise<void> {
    const keys = this.at("repository/keys");
    rmSync(this.at("repository"), { recursive: true, force: true });
    await this.restic.open(this.access, call);
    const file = join(keys, must(readdirSync(keys)[0], "a key"));
    const key = cheapKey(readFileSync(file), Buffer.from(this.access.password));
    writeFileSync(join(keys, createHash("sha256").update(key).digest("hex")), key);
    rmSync(file);
  }

  /** Forgets all that is not on the disk. */
  async restart(): Promise<void> {
    this.baselines = new Baselines({ copies: this.#copies(), log, ...call });
    await this.baselines.load();
  }

  /** Makes a backup, and checks that it restores the volume as it was in the pause. Returns the number of reused files. */
  async backUpAndCompare(hooks: BackupHooks = {}): Promise<number> {
    const { access, restic, baselines } = this;
    restic.hook = (step) => this.shell(hooks[step] ?? "");
    restic.reusedLive = undefined;
    let frozen: string[] = [];
    const whileFrozen = async (
      _names: unknown,
      _limits: unknown,
      work: (signal: AbortSignal) => Promise<void>,
    ) => {
      restic.hook("beforePause");
      frozen = describeFiles(this.at("disk/data"));
      await work(call.signal);
      restic.hook("afterPause");
      return 0;
    };
    const order = {
      id: "run",
      copyId: "copy",
      maxPauseMs: 60_000,
      keep: "",
      parentSnapshotId: this.lastBackupId,
    };
    const awaitTurn = async () => {
      restic.hook("afterSurvey");
      return false;
    };
    let hasListed = false;
    const onProgress = (phase: string, doneBytes?: number) => {
      if (hasListed || phase !== "BACKUP_COPYING" || doneBytes !== 0) return;
      hasListed = true;
      restic.hook("inLivePass");
    };
    const members = [{ volume: { id: "data", name: "data" }, command: () => order }];
    const job = {
      members,
      access,
      onProgress,
      awaitTurn,
      confirmSession: async () => {},
      pause: { totalMs: 0 },
      ...call,
    };
    const deps = {
      restic,
      baselines,
      clock,
      random,
      log,
      copies: this.#copies(),
      freezer: { whileFrozen },
    };
    const [result] = await backUp(job, { ...deps, snapshotCache: new SnapshotCache() });
    this.lastBackupId = must(result, "a result").snapshotId;
    await restic.restore(
      access,
      { snapshotId: this.lastBackupId, target: this.at("restored") },
      call,
    );
    assert.deepEqual(describeFiles(this.at("restored/_data")), frozen);
    execFileSync("rm", ["-rf", this.at("restored")]);
    return restic.reused;
  }

  #copies() {
    const copy = {
      ...{ id: "copy", name: "data", dataPath: this.at("disk/data"), labels: {} },
      state: "COPY_ACTIVE",
      isEmpty: false,
      isSealed: false,
      sinceMs: 0,
    } as const;
    return { root: this.at("disk"), hold: () => () => {}, activeCopy: () => copy };
  }
}
