import { posix } from "node:path";
import { imageMountRefusal } from "../../api/syntax/image-mounts.ts";
import { type ClusterError, invalidArgument } from "../../base/errors.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import { anonymousLabel, anonymousVolumeName } from "./volume.ts";

interface MountBase {
  /** An absolute, normalized path in the container. */
  readonly target: string;
  readonly readOnly: boolean;
}

/** A bind mount of a folder or file of the host. */
export interface PlannedBind extends MountBase {
  readonly kind: "bind";
  readonly source: string;
  readonly options: readonly string[];
  /** Whether a missing source is created as a folder. */
  readonly createSource: boolean;
  readonly submounts?: string;
}

/** A volume, which is created if it does not exist. */
export interface PlannedVolume extends MountBase {
  readonly kind: "volume";
  readonly name: string;
  readonly isAnonymous: boolean;
  readonly labels: Readonly<Record<string, string>>;
  readonly driver: string;
  readonly driverOptions: Readonly<Record<string, string>>;
  /** Whether an empty volume gets a copy of the image's files at the target, as in Docker unless `NoCopy` is set. */
  readonly copyData: boolean;
  /** The folder or file in the volume that is mounted; "" = the whole volume. */
  readonly subpath: string;
}

export interface PlannedTmpfs extends MountBase {
  readonly kind: "tmpfs";
  readonly options: readonly string[];
}

export type PlannedMount = PlannedBind | PlannedVolume | PlannedTmpfs;

export interface PlanMountsInput {
  readonly containerId: string;
  /**
   * The requested mounts, in which templates such as {{.Task.Slot}} have been replaced. `consistency` is ignored,
   * because it only applies to macOS.
   */
  readonly mounts: readonly Mount[];
  /**
   * The paths of the image's VOLUME instructions. Each gets an anonymous volume, unless another mount has this target.
   */
  readonly imageVolumes: readonly string[];
}

/** Plans the mounts of a container. Throws INVALID_ARGUMENT with Docker's messages. */
export function planMounts({ containerId, mounts, imageVolumes }: PlanMountsInput): PlannedMount[] {
  const planned = mounts.map((mount) => planMount(containerId, mount));
  const targets = new Set<string>();
  for (const { target } of planned) {
    if (targets.has(target)) throw invalidArgument(`Duplicate mount point: ${target}`);
    targets.add(target);
  }
  for (const path of imageVolumes) {
    const target = checkedTarget(posix.resolve("/", path));
    if (targets.has(target)) continue;
    targets.add(target);
    planned.push(planVolume(containerId, target, { source: "", readOnly: false, volume: null }));
  }
  return planned;
}

function planMount(containerId: string, mount: Mount): PlannedMount {
  const target = checkedTarget(mount.target);
  switch (mount.type) {
    case "BIND":
      return planBind(target, mount);
    case "VOLUME":
      return planVolume(containerId, target, mount);
    case "TMPFS":
      return { kind: "tmpfs", target, readOnly: mount.readOnly, options: tmpfsOptions(mount) };
    case "IMAGE_MOUNT":
      throw invalidArgument(imageMountRefusal);
    default:
      throw invalidArgument(
        `mounts of type ${mount.type.toLowerCase()} are not available on Linux nodes of this cluster; use bind, volume or tmpfs`,
      );
  }
}

function planBind(target: string, { source, readOnly, bind }: Mount): PlannedBind {
  if (!posix.isAbsolute(source)) {
    throw invalidArgument(
      `invalid mount config for type "bind": invalid mount path: '${source}' mount path must be absolute`,
    );
  }
  return {
    kind: "bind",
    target,
    readOnly,
    source: posix.normalize(source),
    options: [
      bind?.nonRecursive === true ? "bind" : "rbind",
      bind?.propagation ? bind.propagation : "rprivate",
    ],
    createSource: bind?.createMountpoint === true,
    ...(bind?.submounts ? { submounts: bind.submounts } : {}),
  };
}

function planVolume(
  containerId: string,
  target: string,
  { source, readOnly, volume }: Pick<Mount, "source" | "readOnly" | "volume">,
): PlannedVolume {
  const isAnonymous = source === "";
  return {
    kind: "volume",
    target,
    readOnly,
    name: isAnonymous ? anonymousVolumeName(containerId, target) : source,
    isAnonymous,
    labels: { ...volume?.labels, ...(isAnonymous ? { [anonymousLabel]: "" } : {}) },
    driver: volume?.driver ?? "",
    driverOptions: volume?.driverOptions ?? {},
    copyData: volume?.noCopy !== true,
    subpath: checkedSubpath(isAnonymous, volume?.subpath ?? ""),
  };
}

function checkedSubpath(isAnonymous: boolean, subpath: string): string {
  if (subpath === "") return "";
  const invalidSubpath = (reason: string): ClusterError =>
    invalidArgument(`invalid mount config for type "volume": ${reason}`);
  if (isAnonymous) throw invalidSubpath("must not set Subpath when using anonymous volumes");
  const path = posix.normalize(subpath);
  if (path.startsWith("/") || path === ".." || path.startsWith("../")) {
    throw invalidSubpath("subpath must be a relative path within the volume");
  }
  return path;
}

function tmpfsOptions({ tmpfs }: Mount): string[] {
  const size = tmpfs?.sizeBytes ?? 0;
  const mode = tmpfs?.mode ?? 0;
  return [
    ...(size > 0 ? [`size=${size}`] : []),
    ...(mode > 0 ? [`mode=${mode.toString(8)}`] : []),
    ...(tmpfs?.options ?? []),
  ];
}

function checkedTarget(path: string): string {
  // With the added slash, the normalized path always ends in exactly one, which is cut off.
  const target = posix.normalize(`${path}/`).slice(0, -1);
  if (target === "") throw invalidArgument("invalid mount config: destination can't be '/'");
  if (!target.startsWith("/")) {
    throw invalidArgument(`invalid mount path: '${path}' mount path must be absolute`);
  }
  return target;
}
