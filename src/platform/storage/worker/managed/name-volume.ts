import { join } from "node:path";
import { renameDurably } from "../../../../base/atomic-file.ts";
import type { Logger } from "../../../../base/log.ts";
import {
  fallbackVolumeNameOf,
  type ManagedSlot,
  managedVolumeNameOf,
} from "../../../../model/mounts/managed-paths.ts";
import type { ContainerRuntime } from "../../../../runtime/container-runtime.ts";
import { anonymousVolumeName } from "../../../../worker/volumes/volume.ts";
import { readRecord, writeRecord } from "../../../../worker/volumes/volume-records.ts";
import type { Volumes } from "../../../../worker/volumes/volumes.ts";
import { newLabelsOf } from "./managed-mounts.ts";

export interface NamingDeps {
  readonly volumes: Volumes;
  readonly runtime: Pick<ContainerRuntime, "find" | "spec" | "amendSpec">;
  readonly log: Logger;
}

/**
 * Renames a container's anonymous volume to the managed volume for its path. The mount follows the renamed folder, so a
 * running container is unaffected. Idempotent: a second call completes an interrupted rename.
 */
export async function renameToManagedVolume(
  containerId: string,
  managedSlot: ManagedSlot,
  path: string,
  { volumes, runtime, log }: NamingDeps,
): Promise<void> {
  const { copies, users, homes } = volumes;
  const anonymous = anonymousVolumeName(containerId, path);
  const managedName = managedVolumeNameOf(managedSlot, path);
  // The id has the usual 25 characters, but is not random, so that a second call finds the renamed copy.
  const copyId = anonymous.slice(0, 25);
  const from = join(copies.root, anonymous);
  const fallbackName = fallbackVolumeNameOf(managedName, containerId);
  const move = async (): Promise<void> => {
    const record = await readRecord(from);
    if (record === undefined) return;
    const existing = copies.activeCopy(managedName);
    // An existing volume may be replaced if it was never written, is not in use, and is not tracked by the leader.
    const isFree =
      !existing ||
      (existing.isUntouched && !copies.isBusy(existing) && !homes.names().includes(managedName));
    if (existing && isFree) await copies.folders.discard(existing);
    if (!isFree)
      log.warn(
        { volume: managedName, spare: fallbackName },
        "a volume has other data, so that of a task gets another name",
      );
    const name = isFree ? managedName : fallbackName;
    const { mountpoint, options, createdAtMs } = record;
    const labels = newLabelsOf(managedSlot, path);
    await writeRecord(from, { name, mountpoint, options, createdAtMs, labels, copyId });
    await renameDurably(from, join(copies.root, name));
  };
  await copies.change(managedName, () => copies.change(anonymous, move));
  await copies.refresh([fallbackName]);
  const copy = copies.find(copyId);
  if (copy === undefined || runtime.find(containerId) === undefined) return;
  if (runtime.find(containerId)?.state === "running") users.hold(containerId, copy.name);
  const mounts = runtime
    .spec(containerId)
    .mounts.map((mount) =>
      mount.volume === anonymous ? { ...mount, volume: copy.name, source: copy.dataPath } : mount,
    );
  await runtime.amendSpec(containerId, { mounts });
}
