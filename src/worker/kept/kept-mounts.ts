import { keptLabel, keptPathIn } from "../../api/syntax/kept-volume.ts";
import { ClusterError } from "../../base/errors.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { Task } from "../../gen/skep/Task.ts";
import {
  type Keeper,
  keeperOf,
  keptFoldersOf,
  keptNameOf,
  takesData,
  targetOf,
} from "../../model/kept/paths.ts";
import { stackLabel } from "../../model/validate/annotations.ts";
import type { Copy } from "../volumes/copies/copy.ts";
import type { PrepareMounts } from "../volumes/mount-preparer.ts";

/** The copies that this node has under the names of volumes. */
export interface NamedCopies {
  underName(name: string): Copy | undefined;
}

const plainOptions = { noCopy: false, labels: {}, driver: "", driverOptions: {}, subpath: "" };

/** Pure: the mounts of the task with a named volume for each kept folder. Those of its spec keep their positions. */
export function withKeptMounts(
  task: Task,
  { mounts, imageVolumes }: Pick<PrepareMounts, "mounts" | "imageVolumes">,
  copies: NamedCopies,
): readonly Mount[] {
  const keeper = keeperOf(task);
  if (keeper === undefined) return mounts;
  const paths = keptFoldersOf(task.spec, imageVolumes, mounts);
  const mountAt = (path: string, options: Mount["volume"] = null): Mount => {
    const own = keptMount(keeper, path, copies, options);
    const { heir, name } = task.kept?.volumes.find((one) => one.path === path) ?? {};
    if (!heir || (name !== heir.name && copies.underName(own.source))) return own;
    return volumeMount(heir.name, path, { subpath: heir.subpath });
  };
  const ofSpec = mounts.map((mount) => {
    if (paths.includes(targetOf(mount))) return mountAt(targetOf(mount), mount.volume);
    const former = formerCopyOf(task, mount, copies);
    // With the image's files, the volume would look as if it had data of its own.
    const staysEmpty = mount.type === "VOLUME" && former !== undefined && !former.isUntouched;
    return staysEmpty ? withoutFill(mount) : mount;
  });
  const added = paths.filter((path) => !mounts.some((mount) => targetOf(mount) === path));
  return [...ofSpec, ...added.map((path) => mountAt(path))];
}

/** Pure: the copy that has kept the path before the mount was added there. */
export function formerCopyOf(task: Task, mount: Mount, copies: NamedCopies): Copy | undefined {
  const keeper = takesData(mount) ? keeperOf(task) : undefined;
  const copy = keeper && copies.underName(keptNameOf(keeper, targetOf(mount)));
  if (copy?.state !== "COPY_ACTIVE" || copy.name === mount.source) return undefined;
  const isLabelled =
    keptPathIn(copy.labels) !== undefined && copy.labels[stackLabel] === keeper?.stack;
  const isRecorded = task.kept?.volumes.some(({ name, path }) => name === copy.name && path !== "");
  return isLabelled || isRecorded ? copy : undefined;
}

/** Pure: the mount of the volume that keeps a path. Throws ALREADY_EXISTS if another stack has one of that name. */
export function keptMount(
  keeper: Keeper,
  path: string,
  copies: NamedCopies,
  options: Partial<Mount["volume"]>,
): Mount {
  const name = keptNameOf(keeper, path);
  if ((copies.underName(name)?.labels[stackLabel] ?? keeper.stack) !== keeper.stack) {
    const message = `volume ${name}, which would keep ${path}, belongs to another stack; mount a named volume at that path`;
    throw new ClusterError("ALREADY_EXISTS", message);
  }
  return volumeMount(name, path, { ...options, labels: newLabelsOf(keeper, path) });
}

/** The labels with which a kept volume is created. */
export function newLabelsOf({ stack }: Keeper, path: string): Record<string, string> {
  return { [stackLabel]: stack, [keptLabel]: path };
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
