import { managedLabel, managedPathIn } from "../../../../api/syntax/managed-volume.ts";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { ClusterError } from "../../../../base/errors.ts";
import type { KeptVolume } from "../../../../gen/skep/KeptVolume.ts";
import type { Mount } from "../../../../gen/skep/Mount.ts";
import type { Task } from "../../../../gen/skep/Task.ts";
import {
  destinationMountsOf,
  enclosingMount,
  type ManagedSlot,
  managedFoldersOf,
  managedSlotOf,
  managedVolumeNameOf,
  namesManagedVolume,
  targetOf,
} from "../../../../model/mounts/managed-paths.ts";
import type { Copies } from "../../../../worker/volumes/copies/copies.ts";
import type { Copy } from "../../../../worker/volumes/copies/copy.ts";
import type { PrepareMounts } from "../../../../worker/volumes/mount-preparer.ts";

type NamedCopies = Pick<Copies, "activeCopy">;

const plainOptions = { noCopy: false, labels: {}, driver: "", driverOptions: {}, subpath: "" };

/**
 * The task's mounts, plus a named volume for each managed folder (a container path that Skep persists automatically).
 * Mounts from the spec keep their positions.
 */
export function withManagedMounts(
  task: Task,
  { mounts, imageVolumes }: Pick<PrepareMounts, "mounts" | "imageVolumes">,
  copies: NamedCopies,
): readonly Mount[] {
  const managedSlot = managedSlotOf(task);
  // Do not populate a copy destination from the image, or it would appear to have data of its own.
  const targets = copySourcesOf(task, mounts, copies).flatMap(({ from, mount }) =>
    from.isUntouched ? [] : mount,
  );
  const noCopyMounts = mounts.map((mount) =>
    mount.type === "VOLUME" && targets.includes(mount) ? withNoCopy(mount) : mount,
  );
  if (managedSlot === undefined) return noCopyMounts;
  const paths = managedFoldersOf(task.spec, imageVolumes, mounts);
  // If the leader's record (`task.kept`) says that the path's data has moved to a successor volume, mount that instead.
  const redirectedMountAt = (path: string): Mount | undefined => {
    const record = task.kept?.volumes.find((volume) => volume.path === path && !volume.isSource);
    const successor = record?.heir;
    if (!successor) return undefined;
    const isDataStillInManagedVolume =
      record.name !== successor.name && copies.activeCopy(managedVolumeNameOf(managedSlot, path));
    if (isDataStillInManagedVolume) return undefined;
    return volumeMount(successor.name, path, { subpath: successor.subpath });
  };
  const mountAt = (path: string, options: Mount["volume"] = null) =>
    redirectedMountAt(path) ?? managedMount(managedSlot, path, copies, options);
  const specMounts = noCopyMounts.map((mount) => {
    if (paths.includes(targetOf(mount))) return mountAt(targetOf(mount), mount.volume);
    if (!namesManagedVolume(managedSlot, mount)) return mount;
    return redirectedMountAt(targetOf(mount)) ?? mount;
  });
  const added = paths.filter((path) => !mounts.some((mount) => targetOf(mount) === path));
  return [...specMounts, ...added.map((path) => mountAt(path))];
}

/** A managed volume whose data must be copied to a path of the task before it starts. */
export interface CopySource {
  readonly from: Copy;
  readonly path: string;
  /** The destination mount, at or above `path`. */
  readonly mount: Mount;
  /** The leader's record of the volume. Undefined if there is none, as when it was first written during shutdown. */
  readonly recorded: KeptVolume | undefined;
}

/** The managed volumes on this node whose paths are now covered by one of the task's explicit mounts. */
export function copySourcesOf(
  task: Task,
  mounts: readonly Mount[],
  copies: NamedCopies,
): CopySource[] {
  const managedSlot = managedSlotOf(task);
  const records = task.kept?.volumes ?? [];
  const slotVolumes = destinationMountsOf(managedSlot, [...mounts])
    .map(targetOf)
    .flatMap((path) => (managedSlot ? { name: managedVolumeNameOf(managedSlot, path), path } : []));
  const otherVolumes = records.filter(
    ({ name, isSource }) => isSource && !slotVolumes.some((volume) => volume.name === name),
  );
  return [...slotVolumes, ...otherVolumes].flatMap(({ name, path }) => {
    const [from, mount] = [copies.activeCopy(name), enclosingMount(mounts, path)];
    if (from?.state !== "COPY_ACTIVE" || mount === undefined) return [];
    const recorded = records.find((volume) => volume.name === name && volume.path === path);
    const isLabelled =
      managedPathIn(from.labels) !== undefined &&
      (from.labels[stackLabel] ?? "") === managedSlot?.stack;
    return recorded || isLabelled ? { from, path, mount, recorded } : [];
  });
}

/** The managed volume mount for a path. Throws ALREADY_EXISTS if a volume of that name belongs to another stack. */
export function managedMount(
  managedSlot: ManagedSlot,
  path: string,
  copies: NamedCopies,
  options: Partial<Mount["volume"]>,
): Mount {
  const name = managedVolumeNameOf(managedSlot, path);
  const owningStack = copies.activeCopy(name)?.labels[stackLabel] ?? managedSlot.stack;
  if (owningStack !== managedSlot.stack) {
    const message = `volume ${name}, which would keep ${path}, belongs to another stack; mount a named volume at that path`;
    throw new ClusterError("ALREADY_EXISTS", message);
  }
  return volumeMount(name, path, { ...options, labels: newLabelsOf(managedSlot, path) });
}

/** The labels with which a managed volume is created. */
export function newLabelsOf({ stack }: ManagedSlot, path: string): Record<string, string> {
  return { ...(stack !== "" && { [stackLabel]: stack }), [managedLabel]: path };
}

export function volumeMount(
  source: string,
  target: string,
  options: Partial<Mount["volume"]>,
): Mount {
  const volume = { ...plainOptions, ...options };
  return {
    type: "VOLUME",
    source,
    target,
    readOnly: false,
    consistency: "",
    bind: null,
    tmpfs: null,
    volume,
  };
}

/** Sets `noCopy`, so that the volume is not populated from the image. */
export function withNoCopy(mount: Mount): Mount {
  return { ...mount, volume: { ...plainOptions, ...mount.volume, noCopy: true } };
}
