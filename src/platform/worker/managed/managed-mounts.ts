import { managedLabel, managedPathIn } from "../../../api/syntax/managed-volume.ts";
import { stackLabel } from "../../../api/syntax/stack-label.ts";
import { ClusterError } from "../../../base/errors.ts";
import type { KeptVolume } from "../../../gen/skep/KeptVolume.ts";
import type { Mount } from "../../../gen/skep/Mount.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import {
  type ComposeSlot,
  composeSlotOf,
  destinationMountsOf,
  managedFoldersOf,
  managedVolumeNameOf,
  mountAround,
  namesManagedVolume,
  targetOf,
} from "../../../model/mounts/managed-paths.ts";
import type { Copies } from "../../../worker/volumes/copies/copies.ts";
import type { Copy } from "../../../worker/volumes/copies/copy.ts";
import type { PrepareMounts } from "../../../worker/volumes/mount-preparer.ts";

type NamedCopies = Pick<Copies, "underName">;

const plainOptions = { noCopy: false, labels: {}, driver: "", driverOptions: {}, subpath: "" };

/** Pure: the mounts of the task with a named volume for each managed folder. Those of its spec keep their positions. */
export function withManagedMounts(
  task: Task,
  { mounts, imageVolumes }: Pick<PrepareMounts, "mounts" | "imageVolumes">,
  copies: NamedCopies,
): readonly Mount[] {
  const composeSlot = composeSlotOf(task);
  // With the image's files, a volume would look as if it had data of its own.
  const targets = sourcesOf(task, mounts, copies).flatMap(({ from, mount }) =>
    from.isUntouched ? [] : mount,
  );
  const unfilled = mounts.map((mount) =>
    mount.type === "VOLUME" && targets.includes(mount) ? withoutFill(mount) : mount,
  );
  if (composeSlot === undefined) return unfilled;
  const paths = managedFoldersOf(task.spec, imageVolumes, mounts);
  const redirectedMountAt = (path: string): Mount | undefined => {
    const { heir, name } =
      task.kept?.volumes.find((volume) => volume.path === path && !volume.isSource) ?? {};
    if (!heir || (name !== heir.name && copies.underName(managedVolumeNameOf(composeSlot, path))))
      return undefined;
    return volumeMount(heir.name, path, { subpath: heir.subpath });
  };
  const mountAt = (path: string, options: Mount["volume"] = null) =>
    redirectedMountAt(path) ?? managedMount(composeSlot, path, copies, options);
  const ofSpec = unfilled.map((mount) => {
    if (paths.includes(targetOf(mount))) return mountAt(targetOf(mount), mount.volume);
    return (namesManagedVolume(composeSlot, mount) && redirectedMountAt(targetOf(mount))) || mount;
  });
  const added = paths.filter((path) => !mounts.some((mount) => targetOf(mount) === path));
  return [...ofSpec, ...added.map((path) => mountAt(path))];
}

/** Data that must be at a path of a task before it starts. */
export interface Source {
  readonly from: Copy;
  readonly path: string;
  /** At or above the path. */
  readonly mount: Mount;
  /** Undefined if the leader does not know of the data, as when the last task wrote it while it stopped. */
  readonly recorded: KeptVolume | undefined;
}

/** Pure: the managed volumes on this node whose paths have got the task's mounts. */
export function sourcesOf(task: Task, mounts: readonly Mount[], copies: NamedCopies): Source[] {
  const [composeSlot, all = []] = [composeSlotOf(task), task.kept?.volumes];
  const own = destinationMountsOf(composeSlot, [...mounts])
    .map(targetOf)
    .flatMap((path) => (composeSlot ? { name: managedVolumeNameOf(composeSlot, path), path } : []));
  const ofOthers = all.filter(
    ({ name, isSource }) => isSource && !own.some((volume) => volume.name === name),
  );
  return [...own, ...ofOthers].flatMap(({ name, path }) => {
    const [from, mount] = [copies.underName(name), mountAround(mounts, path)];
    if (from?.state !== "COPY_ACTIVE" || mount === undefined) return [];
    const recorded = all.find((volume) => volume.name === name && volume.path === path);
    const isLabelled =
      managedPathIn(from.labels) !== undefined && from.labels[stackLabel] === composeSlot?.stack;
    return recorded || isLabelled ? { from, path, mount, recorded } : [];
  });
}

/** Pure: the mount of the volume that keeps a path. Throws ALREADY_EXISTS if another stack has one of that name. */
export function managedMount(
  composeSlot: ComposeSlot,
  path: string,
  copies: NamedCopies,
  options: Partial<Mount["volume"]>,
): Mount {
  const name = managedVolumeNameOf(composeSlot, path);
  if ((copies.underName(name)?.labels[stackLabel] ?? composeSlot.stack) !== composeSlot.stack) {
    const message = `volume ${name}, which would keep ${path}, belongs to another stack; mount a named volume at that path`;
    throw new ClusterError("ALREADY_EXISTS", message);
  }
  return volumeMount(name, path, { ...options, labels: newLabelsOf(composeSlot, path) });
}

/** The labels with which a managed volume is created. */
export function newLabelsOf({ stack }: ComposeSlot, path: string): Record<string, string> {
  return { [stackLabel]: stack, [managedLabel]: path };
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

/** The mount of a volume that does not get the image's files. */
export function withoutFill(mount: Mount): Mount {
  return { ...mount, volume: { ...plainOptions, ...mount.volume, noCopy: true } };
}
