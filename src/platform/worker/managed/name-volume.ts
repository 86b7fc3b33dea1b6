import { join } from "node:path";
import { renameDurably } from "../../../base/atomic-file.ts";
import type { Logger } from "../../../base/log.ts";
import {
  type ComposeSlot,
  managedVolumeNameOf,
  spareNameOf,
} from "../../../model/mounts/managed-paths.ts";
import type { ContainerRuntime } from "../../../runtime/container-runtime.ts";
import { anonymousVolumeName } from "../../../worker/volumes/volume.ts";
import { readRecord, writeRecord } from "../../../worker/volumes/volume-records.ts";
import type { Volumes } from "../../../worker/volumes/volumes.ts";
import { newLabelsOf } from "./managed-mounts.ts";

export interface NamingDeps {
  readonly volumes: Volumes;
  readonly runtime: Pick<ContainerRuntime, "find" | "spec" | "recordMounts">;
  readonly log: Logger;
}

/**
 * Makes a container's anonymous volume the one that keeps its path. The kernel's mount follows the renamed folder, so a
 * running program notices nothing. A second call completes one that was interrupted.
 */
export async function nameVolume(
  containerId: string,
  composeSlot: ComposeSlot,
  path: string,
  { volumes, runtime, log }: NamingDeps,
): Promise<void> {
  const { copies, users, homes } = volumes;
  const [anonymous, wanted] = [
    anonymousVolumeName(containerId, path),
    managedVolumeNameOf(composeSlot, path),
  ];
  const copyId = anonymous.slice(0, 25);
  const from = join(copies.root, anonymous);
  const spare = spareNameOf(wanted, containerId);
  const move = async (): Promise<void> => {
    const record = await readRecord(from);
    if (record === undefined) return;
    const other = copies.underName(wanted);
    const isFree =
      !other || (other.isUntouched && !copies.isBusy(other) && !homes.names().includes(wanted));
    if (other && isFree) await copies.folders.discard(other);
    if (!isFree)
      log.warn(
        { volume: wanted, spare },
        "a volume has other data, so that of a task gets another name",
      );
    const name = isFree ? wanted : spare;
    const { mountpoint, options, createdAtMs } = record;
    const labels = newLabelsOf(composeSlot, path);
    await writeRecord(from, { name, mountpoint, options, createdAtMs, labels, copyId });
    await renameDurably(from, join(copies.root, name));
  };
  await copies.change(wanted, () => copies.change(anonymous, move));
  await copies.look([spare]);
  const copy = copies.find(copyId);
  if (copy === undefined || runtime.find(containerId) === undefined) return;
  if (runtime.find(containerId)?.state === "running") users.hold(containerId, copy.name);
  const mounts = runtime
    .spec(containerId)
    .mounts.map((mount) =>
      mount.volume === anonymous ? { ...mount, volume: copy.name, source: copy.dataPath } : mount,
    );
  await runtime.recordMounts(containerId, mounts);
}
