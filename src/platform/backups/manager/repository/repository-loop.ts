import { type Clock, sleep } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { Logger } from "../../../../base/log.ts";
import type { Random } from "../../../../base/random.ts";
import { skepVersion } from "../../../../base/version.ts";
import type { Repository } from "../../../../gen/skep/Repository.ts";
import type { RepositoryAccess } from "../../../../gen/skep/RepositoryAccess.ts";
import type { RepositorySpec } from "../../../../gen/skep/RepositorySpec.ts";
import type { RepositoryStatus } from "../../../../gen/skep/RepositoryStatus.ts";
import { writeBackup } from "../../../../manager/recovery/backup.ts";
import { clockAheadMs, confirmedMs } from "../../../../model/agreed-time.ts";
import { timestampMs, toTimestamp } from "../../../../model/time.ts";
import type { Store } from "../../../../store/store.ts";
import { savedImagesOf } from "../../../images/manager/saved/saved-images.ts";
import { unusedStagingIds } from "../../model/expiry.ts";
import { failedFor } from "../../restic/failure.ts";
import { requireComplete } from "../../restic/listing.ts";
import type { Restic } from "../../restic/restic.ts";
import { SnapshotCache, type SnapshotLister } from "../../restic/snapshot-cache.ts";
import { ownerAccess, repositoryAccess } from "./access.ts";
import { clusterFile, expiredSnapshots, tagsOf } from "./cluster-snapshots.ts";
import { expiredImages, imageReferenceTags } from "./image-snapshots.ts";
import { clusterBackupKey } from "./passwords.ts";
import {
  clusterStateDigest,
  hasNewerVolumeBackup,
  nextJob,
  pruneOverdueMs,
  settleMs,
} from "./schedule.ts";

export interface RepositoryLoopDeps {
  readonly nodeId: string;
  readonly store: Store;
  readonly isLeader: () => boolean;
  readonly restic: SnapshotLister & Pick<Restic, "backup" | "forget" | "prune" | "removeOwnLocks">;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: Logger;
}

const tickMs = 500;
const unlockEveryMs = 60_000;
/** If the repository stays locked for longer, the backup fails visibly and is retried later. */
const lockWaitMs = 5 * 60_000;

/**
 * On the leader, backs up the cluster state and prunes old backups. It runs on every manager, because a leader that was
 * killed must remove its stale repository lock when it comes back.
 */
export class RepositoryLoop {
  readonly #deps: RepositoryLoopDeps;
  readonly #stop = new AbortController();
  readonly #done: Promise<void>;
  /** Since when the cluster state has differed from its last backup; undefined while they match. */
  #changedAtMs: number | undefined;
  #triedBackupAtMs: number | undefined;
  #triedPruneAtMs: number | undefined;
  #lastDigestCheck = { index: 0, atMs: Number.NEGATIVE_INFINITY };
  #unlockedAtMs = Number.NEGATIVE_INFINITY;

  constructor(deps: RepositoryLoopDeps) {
    this.#deps = deps;
    this.#done = this.#run();
  }

  async stop(): Promise<void> {
    this.#stop.abort();
    await this.#done;
  }

  async #run(): Promise<void> {
    const { clock, log } = this.#deps;
    while (!this.#stop.signal.aborted) {
      try {
        await sleep(clock, tickMs, this.#stop.signal);
        await this.#step();
      } catch (error) {
        log.debug({ err: errorMessage(error) }, "a step of the repository loop has failed");
      }
    }
  }

  async #step(): Promise<void> {
    const { store, clock, restic, isLeader } = this.#deps;
    const repository = store.view().cluster()?.repository;
    const access = repositoryAccess(store.view());
    if (!repository?.spec || access === undefined) return;
    const job = isLeader() ? this.#nextJob(repository) : undefined;
    if (job === "backup") await this.#backUp(repository, repository.spec, access);
    else if (job === "prune") await this.#prune(repository, access);
    else if (clock.monotonic() - this.#unlockedAtMs >= unlockEveryMs) {
      this.#unlockedAtMs = clock.monotonic();
      await restic.removeOwnLocks(access, { signal: this.#stop.signal });
    }
  }

  #nextJob(repository: Repository): ReturnType<typeof nextJob> {
    const { store, clock } = this.#deps;
    const view = store.view();
    // The digest reads all objects, so it is not computed for each change.
    const isDigestCheckDue =
      view.index !== this.#lastDigestCheck.index &&
      clock.monotonic() - this.#lastDigestCheck.atMs >= settleMs / 2;
    if (isDigestCheckDue) {
      this.#lastDigestCheck = { index: view.index, atMs: clock.monotonic() };
      const isSaved = clusterStateDigest(view) === repository.status?.digest;
      this.#changedAtMs = isSaved ? undefined : (this.#changedAtMs ?? this.#nowMs());
    }
    const scheduleState = {
      changedAtMs: this.#changedAtMs,
      hasNewerVolumeBackup: this.#changedAtMs !== undefined && hasNewerVolumeBackup(view),
      triedBackupAtMs: this.#triedBackupAtMs,
      triedPruneAtMs: this.#triedPruneAtMs,
    };
    return nextJob(repository, scheduleState, this.#nowMs());
  }

  async #backUp(
    repository: Repository,
    spec: RepositorySpec,
    access: RepositoryAccess,
  ): Promise<void> {
    const { nodeId, store, restic, random, log } = this.#deps;
    const view = store.view();
    // The file is written a moment later, so its state is at least as new as this digest and index.
    const [digest, index, nowMs] = [clusterStateDigest(view), view.index, this.#nowMs()];
    const clusterId = view.cluster()?.id ?? "";
    const manager = view.get("node", nodeId)?.description?.hostname ?? nodeId;
    const createdAt = new Date(nowMs).toISOString();
    const metadata = {
      contentVersion: 1,
      clusterId,
      nodeId,
      index,
      createdAt,
      skepVersion,
    } as const;
    let outcome: Partial<RepositoryStatus>;
    try {
      // The backup contains the CA key, and every node can read the repository. So the backup is encrypted again, with
      // a key derived from the password that the user chose for the repository. Only managers know that password.
      const userPassword = ownerAccess(view, spec).password;
      const key = await clusterBackupKey(userPassword, clusterId);
      const content = () => writeBackup(store.stateMachine, metadata, key, random);
      const { snapshotId } = await restic.backup(
        access,
        {
          source: { file: clusterFile, content },
          tags: [
            ...tagsOf({ clusterId, manager, index }),
            ...imageReferenceTags(savedImagesOf(view)),
          ],
          timeMs: nowMs,
        },
        { signal: this.#stop.signal, lockWaitMs },
      );
      outcome = { backupAt: toTimestamp(nowMs), snapshotId, digest, backupError: "" };
      this.#changedAtMs = undefined;
    } catch (error) {
      this.#stop.signal.throwIfAborted();
      outcome = { backupError: `manager ${manager}: ${errorMessage(error)}` };
      log.error({ err: errorMessage(error) }, "could not save the cluster in the repository");
    }
    this.#triedBackupAtMs = this.#nowMs();
    // `requests` counts the backups that users have asked for. This attempt answers all that came before it began.
    await this.#record(repository, { ...outcome, answeredRequests: repository.requests });
  }

  async #prune(repository: Repository, access: RepositoryAccess): Promise<void> {
    const { restic, store, log } = this.#deps;
    // Do not wait for the lock: volume backups have priority, and the prune is retried a few minutes later.
    const call = { signal: this.#stop.signal, lockWaitMs: 0 };
    const cache = new SnapshotCache();
    const list = async () => requireComplete(await cache.list(restic, access, call));
    try {
      const all = await list();
      const keepDays = repository.spec?.clusterKeepDays ?? 1;
      // `#nowMs()` relies on this node's clock, which may have jumped ahead. Deletion therefore uses the last time that
      // the nodes agreed on and stored. That time is up to an hour old, but has certainly passed.
      const nowMs = confirmedMs(store.view());
      const expired = expiredSnapshots(all, { host: access.host, keepDays, nowMs });
      const isBackupRunning = (id: string) => Boolean(store.view().get("volume", id)?.backups?.run);
      const staging = unusedStagingIds(all, access.host, isBackupRunning);
      await restic.forget(access, [...expired, ...staging], call);
      const remaining = await list();
      const needed = savedImagesOf(store.view());
      await restic.forget(access, expiredImages(remaining, access.host, needed), call);
      await restic.prune(access, call);
      await this.#record(repository, { prunedAt: toTimestamp(this.#nowMs()), pruneError: "" });
    } catch (error) {
      this.#stop.signal.throwIfAborted();
      const isOverdue = this.#nowMs() - timestampMs(repository.status?.prunedAt) > pruneOverdueMs;
      if (failedFor(error, "locked") && !isOverdue) return;
      log.warn({ err: errorMessage(error) }, "could not remove old backups from the repository");
      await this.#record(repository, { pruneError: errorMessage(error) });
    } finally {
      this.#triedPruneAtMs = this.#nowMs();
    }
  }

  /** The current time by this node's clock, corrected for its last known skew from the majority of nodes. */
  #nowMs(): number {
    const { clock, store, nodeId } = this.#deps;
    return clock.now() - clockAheadMs(store.view(), nodeId);
  }

  async #record({ id }: Repository, change: Partial<RepositoryStatus>): Promise<void> {
    await this.#deps.store.update((tx) => {
      const cluster = tx.cluster();
      const repository = cluster?.repository;
      if (cluster === undefined || repository?.id !== id || repository.status === null) return;
      const status = { ...repository.status, ...change };
      tx.update("cluster", { ...cluster, repository: { ...repository, status } });
    });
  }
}
