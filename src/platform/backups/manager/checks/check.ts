import { sleep } from "../../../../base/clock.ts";
import { errorMessage } from "../../../../base/errors.ts";
import type { DamagedSnapshot } from "../../../../gen/skep/DamagedSnapshot.ts";
import type { RepositoryDamage } from "../../../../gen/skep/RepositoryDamage.ts";
import type { RepositoryStatus } from "../../../../gen/skep/RepositoryStatus.ts";
import { toTimestamp } from "../../../../model/time.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { isReceipt, stagingTag, tagOf } from "../../model/snapshot-tags.ts";
import type { Findings } from "../../restic/findings.ts";
import type { Snapshot } from "../../restic/output.ts";
import { backupBlocker } from "../backup-blocker.ts";
import { clusterTag } from "../repository/cluster-snapshots.ts";
import type { CheckPlan } from "./check-schedule.ts";
import { withBackupDue } from "./compare.ts";
import {
  commit,
  type HealthJob,
  repositoryStatusOf,
  requestClusterBackup,
  writeBackups,
  writeStatus,
} from "./health-job.ts";

/** How long a repair waits for the fresh backups that it triggers. */
const savingMsMax = 6 * 3_600_000;
const pollMs = 500;
/** Damaged snapshots beyond this number are counted but not listed. */
const listedMax = 100;

/** Checks the repository, repairs what it may, and records the outcome. */
export async function checkRepository(job: HealthJob, plan: CheckPlan): Promise<void> {
  const checkedAt = toTimestamp(job.nowMs());
  let outcome: Partial<RepositoryStatus>;
  try {
    const found = await findDamage(job, plan);
    const damage = found ? await repair(job, plan, found) : null;
    outcome = { checkedAt, checkedPart: plan.lastPart, checkError: "", damage };
  } catch (error) {
    job.signal.throwIfAborted();
    job.log.warn({ err: errorMessage(error) }, "could not check the repository");
    outcome = { checkError: errorMessage(error) };
  }
  await commit(job, (tx) =>
    writeStatus(tx, { ...outcome, ...(plan.request && { checkOrder: null }) }),
  );
}

async function findDamage(
  { restic, access, signal }: HealthJob,
  { shares }: CheckPlan,
): Promise<Findings | undefined> {
  for (const share of shares) {
    const check = () => restic.maintenance.check(access, share, { signal });
    const initial = await check();
    // A concurrent prune can make files look missing but never corrupt, so recheck unless corrupt packs were found.
    const found = initial?.packs.length === 0 ? await check() : initial;
    if (found !== undefined) return found;
  }
  return undefined;
}

// Returns the damage that remains. Deletes no backup unless the user's request allows it.
async function repair(
  job: HealthJob,
  { request, shares }: CheckPlan,
  initial: Findings,
): Promise<RepositoryDamage | null> {
  const { restic, access, store, log, signal } = job;
  const call = { signal };
  const known = repositoryStatusOf(store.view())?.damage;
  // Known damage is settled if its automatic repair has finished, and has left only incomplete snapshots.
  const isKnownDamageSettled = known && !known.isNew && known.files.length === 0;
  const isNew = !isKnownDamageSettled || initial.hasWrongIndex || initial.packs.length > 0;
  const damage = { text: initial.text, isNew: false, files: [], snapshots: [], snapshotCount: 0 };
  if (isNew) await commit(job, (tx) => writeStatus(tx, { damage: { ...damage, isNew } }));
  log.error({ err: initial.text }, "the repository for backups is damaged");
  await restic.maintenance.rebuildIndex(access, call);
  const hasReadEverything = shares.includes("all") && !initial.hasWrongIndex;
  const skipsFullRead = !isNew || hasReadEverything;
  const found = skipsFullRead ? initial : await restic.maintenance.check(access, "all", call);
  if (found === undefined) return null;
  const corruptFiles = await restic.maintenance.corruptFiles(access, found, call);
  const files = request?.repairs
    ? await restic.maintenance.dropFiles(access, corruptFiles, call)
    : corruptFiles;
  // New backups store the lost data again if the volumes still have it, which also repairs older backups.
  if (initial.hasWrongIndex || (isNew && files.length === 0)) await backUpEverything(job);
  if (files.length > 0) return { ...damage, text: found.text, files };
  const incomplete = await findIncomplete(job);
  // A staging snapshot is no backup, so nobody needs what is left of it.
  const removed = incomplete.filter(
    ({ host, tags }) => host === access.host && (request?.forgets || tags.includes(stagingTag)),
  );
  await restic.forget(
    access,
    removed.map(({ id }) => id),
    call,
  );
  if (removed.length > 0) await commit(job, requestClusterBackup);
  const rest = incomplete.filter((snapshot) => !removed.includes(snapshot));
  // A last check of the structure, which reads no data, confirms the repair.
  if (rest.length === 0 && !(await restic.maintenance.check(access, "none", call))) return null;
  const snapshots = rest
    .slice(-listedMax)
    .map((snapshot) => describeSnapshot(snapshot, access.host));
  return { ...damage, snapshots, snapshotCount: rest.length };
}

async function backUpEverything(job: HealthJob): Promise<void> {
  const { store, clock, signal } = job;
  await commit(job, (tx) => {
    writeBackups(tx, (backups) =>
      backups.result || backups.run ? withBackupDue(backups) : backups,
    );
    requestClusterBackup(tx);
  });
  const untilMs = clock.monotonic() + savingMsMax;
  while (hasPendingBackups(store.view()) && clock.monotonic() < untilMs)
    await sleep(clock, pollMs, signal);
}

function hasPendingBackups(view: StoreView): boolean {
  const { repository, savedImages } = view.cluster() ?? {};
  const statuses = [repository?.status, savedImages?.images.length ? savedImages : null];
  // The backups of the cluster state and of its images each record how many requests they have served.
  const requests = repository?.requests ?? 0;
  if (statuses.some((status) => status && status.answeredRequests < requests)) return true;
  return [...view.all("volume")].some(
    (volume) =>
      volume.backups?.missing && volume.backups.failures === 0 && !backupBlocker(view, volume),
  );
}

async function findIncomplete({ restic, access, signal }: HealthJob): Promise<Snapshot[]> {
  const all = await restic.snapshots(access, [], { signal });
  const ids = new Set(
    await restic.maintenance.findIncomplete(
      access,
      all.map(({ id }) => id),
      { signal },
    ),
  );
  return all.filter(({ id }) => ids.has(id));
}

function describeSnapshot(snapshot: Snapshot, ownHost: string): DamagedSnapshot {
  const { id, timeMs, host, tags, paths } = snapshot;
  const volume = tags.includes(stagingTag) ? "" : tagOf(snapshot, "volume");
  const other = tags.includes(clusterTag) ? "the swarm" : (tags[0] ?? paths[0] ?? "").slice(0, 100);
  // A receipt is the small snapshot that marks a backup as complete.
  const content =
    volume === "" ? other : `volume ${volume}${isReceipt(snapshot) ? " (receipt)" : ""}`;
  return { id, at: toTimestamp(timeMs), content, isForeign: host !== ownHost };
}
