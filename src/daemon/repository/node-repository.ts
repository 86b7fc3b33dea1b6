import { Readable } from "node:stream";
import { type Clock, sleep } from "../../base/clock.ts";
import { ClusterError, errorMessage, isClusterError } from "../../base/errors.ts";
import type { CheckOrder } from "../../gen/skep/CheckOrder.ts";
import type { RepositoryAccess } from "../../gen/skep/RepositoryAccess.ts";
import type { RepositorySpec } from "../../gen/skep/RepositorySpec.ts";
import type { Manager } from "../../manager/manager.ts";
import type { VisibilityFilter } from "../../model/visibility.ts";
import { defaultCoverageOf } from "../../platform/backups/manager/default-coverage.ts";
import { repositoryAccess } from "../../platform/backups/manager/repository/access.ts";
import {
  type ClusterSnapshot,
  chooseSnapshot,
  clusterFile,
  clusterSnapshots,
} from "../../platform/backups/manager/repository/cluster-snapshots.ts";
import { noRepositoryError } from "../../platform/backups/manager/repository/no-repository.ts";
import { clusterBackupKey } from "../../platform/backups/manager/repository/passwords.ts";
import { checkAccess } from "../../platform/backups/manager/repository/spec.ts";
import { repositoryWarnings } from "../../platform/backups/manager/repository-warnings.ts";
import {
  backupsAmong,
  seriesOf,
  type VolumeBackup,
} from "../../platform/backups/model/backup-series.ts";
import { lateRunsOf } from "../../platform/backups/model/late-backups.ts";
import { parseHostKeys } from "../../platform/backups/restic/access.ts";
import { requireComplete } from "../../platform/backups/restic/listing.ts";
import type { Restic } from "../../platform/backups/restic/restic.ts";
import { listSnapshots, SnapshotCache } from "../../platform/backups/restic/snapshot-cache.ts";
import { imageSummary } from "../../platform/problems/manager/detection/image-problems.ts";
import type {
  BackupFile,
  RepositoryData,
  RestoreFromRepository,
  SwarmRepository,
} from "../../rest/backend/swarm-repository.ts";
import { catchUp } from "../cluster/backup.ts";
import type { ClusterMembership } from "../cluster/cluster-membership.ts";
import { alreadyMemberError } from "../cluster/membership-errors.ts";
import { adoptAccess } from "./adopt-access.ts";
import { BackupFiles } from "./backup-files.ts";
import { forgetBackups } from "./forget-backups.ts";
import { type SetDeps, setRepository } from "./set-repository.ts";

export interface NodeRepositoryDeps {
  readonly swarm: Pick<ClusterMembership, "member" | "restore" | "state">;
  /** Throws unless this node is a manager. */
  readonly manager: () => Pick<Manager, "control" | "store">;
  readonly restic: Restic;
  readonly clock: Clock;
}

const pollMs = 100;
/** The request fails after this timeout, but the leader still completes the backup. */
const backupWaitMs = 15 * 60_000;

/** Serves the requests about the repository with this node's restic and its manager. */
export class NodeRepository implements SwarmRepository {
  readonly #deps: NodeRepositoryDeps;
  readonly #files: BackupFiles;
  readonly #snapshotCache = new SnapshotCache();

  constructor(deps: NodeRepositoryDeps) {
    this.#deps = deps;
    this.#files = new BackupFiles(deps.restic);
  }

  async get(): Promise<RepositoryData> {
    const manager = this.#deps.manager();
    await catchUp(manager, this.#deps.clock);
    return { ...this.#readFromStore(), volumes: defaultCoverageOf(manager.store.view()) };
  }

  set(spec: RepositorySpec, signal: AbortSignal): ReturnType<SwarmRepository["set"]> {
    return setRepository(spec, signal, this.#setDeps());
  }

  async unset(): Promise<void> {
    await this.#deps.manager().control.setRepository({});
  }

  async backUp(signal: AbortSignal, awaitsImages: boolean): Promise<RepositoryData> {
    const { manager, clock } = this.#deps;
    await this.get(); // Catches up with the leader, and throws if no repository is set.
    await manager().control.requestClusterBackup({});
    await catchUp(manager(), clock);
    // Backup requests are numbered. The leader reports the last completed number as `answeredRequests`.
    const requestNumber = manager().store.view().cluster()?.repository?.requests ?? 0;
    const untilMs = clock.monotonic() + backupWaitMs;
    while (!this.#isBackupDone(requestNumber, awaitsImages)) {
      if (clock.monotonic() > untilMs) {
        throw new ClusterError(
          "DEADLINE_EXCEEDED",
          'the leader has not made the backup yet: "skep swarm repository show" tells when it has',
        );
      }
      await sleep(clock, pollMs, signal);
    }
    const data = this.#readFromStore();
    if (!data.status?.backupError) return data;
    throw new ClusterError(
      "UNAVAILABLE",
      `the backup of the swarm has failed on ${data.status.backupError}`,
    );
  }

  async check(request: CheckOrder): Promise<void> {
    await this.#deps.manager().control.requestRepositoryCheck(request);
  }

  async volumeBackups(
    volumeId: string,
    signal: AbortSignal,
    allowsPartial = false,
  ): Promise<VolumeBackup[]> {
    await this.get(); // Catches up with the leader.
    const access = repositoryAccess(this.#deps.manager().store.view());
    if (access === undefined) throw noRepositoryError();
    const listing = await this.#snapshotCache.list(this.#deps.restic, access, { signal });
    const advice =
      'to use a readable backup, give --at an ID that "skep volume backups" lists, or restore with --ignore-unreadable';
    const snapshots = allowsPartial ? listing.readable : requireComplete(listing, advice);
    const view = this.#deps.manager().store.view();
    return backupsAmong(seriesOf(snapshots, volumeId), access, (id) =>
      lateRunsOf(view.get("volume", id)),
    );
  }

  async openBackup(backup: VolumeBackup, path: string, signal: AbortSignal): Promise<BackupFile> {
    const access = repositoryAccess(this.#deps.manager().store.view());
    if (access === undefined) throw noRepositoryError();
    return await this.#files.open(access, backup, path, signal);
  }

  forgetBackups(
    volumeId: string,
    backups: readonly VolumeBackup[],
    signal: AbortSignal,
  ): Promise<number> {
    const { manager, restic } = this.#deps;
    const [view, snapshotCache] = [manager().store.view(), this.#snapshotCache];
    return forgetBackups(volumeId, backups, { view, restic, snapshotCache, signal });
  }

  async savedSwarms(
    requested: RepositoryAccess,
    signal: AbortSignal,
    allowsPartial = false,
  ): Promise<ClusterSnapshot[]> {
    const listing = await listSnapshots(this.#deps.restic, validateAccess(requested), { signal });
    const advice = "to use a readable backup, give --snapshot an ID that --list shows";
    return clusterSnapshots(allowsPartial ? listing.readable : requireComplete(listing, advice));
  }

  async restore(
    request: RestoreFromRepository,
    signal: AbortSignal,
  ): ReturnType<SwarmRepository["restore"]> {
    const { swarm, restic } = this.#deps;
    if (swarm.state().state !== "inactive") throw alreadyMemberError();
    const requested = validateAccess(request.access);
    const access = { ...requested, repositoryId: await restic.identify(requested, { signal }) };
    const { id, clusterId } = chooseSnapshot(
      await this.savedSwarms(access, signal, request.snapshot !== ""),
      request.snapshot,
    );
    const file = await restic.dump(access, id, clusterFile, { signal });
    const key = await clusterBackupKey(access.password, clusterId);
    const restored = await swarm
      .restore({ ...request, key }, Readable.from(file))
      .catch((cause: unknown) => {
        if (!isClusterError(cause) || cause.details["wrong"] !== "key") throw cause;
        const text = `the password opens the repository, but not backup ${id.slice(0, 8)}: give the password that the swarm had at that time`;
        throw new ClusterError("INVALID_ARGUMENT", text, { cause });
      });
    const warnings = await adoptAccess(access, restored.nodeId, signal, this.#setDeps()).then(
      () => [],
      (error: unknown) => [
        `the swarm has its old setting of the repository, because the given one has failed: ${errorMessage(error)}`,
      ],
    );
    return { ...restored, warnings };
  }

  warnings(isShown?: VisibilityFilter): readonly string[] {
    const manager = this.#deps.swarm.member()?.manager();
    return manager === undefined ? [] : repositoryWarnings(manager.store.view(), isShown);
  }

  #readFromStore(): RepositoryData {
    const view = this.#deps.manager().store.view();
    const repository = view.cluster()?.repository;
    if (!repository) throw noRepositoryError();
    const { id, spec, status } = repository;
    return {
      id,
      spec,
      status,
      host: repositoryAccess(view)?.host ?? "",
      images: imageSummary(view),
    };
  }

  #isBackupDone(requestNumber: number, awaitsImages: boolean): boolean {
    const { status } = this.#readFromStore();
    if ((status?.answeredRequests ?? 0) < requestNumber) return false;
    if (!awaitsImages || status?.backupError) return true;
    // A leader that does not save images clears their list when it completes the request, so an empty list means done.
    const saved = this.#deps.manager().store.view().cluster()?.savedImages;
    return !saved?.images.length || saved.answeredRequests >= requestNumber;
  }

  #setDeps(): SetDeps {
    return { ...this.#deps, manager: this.#deps.manager() };
  }
}

function validateAccess(requested: RepositoryAccess): RepositoryAccess {
  const access = { ...requested, sftpHostKeys: parseHostKeys(requested.sftpHostKeys.join("\n")) };
  checkAccess(access, "file");
  return access;
}
