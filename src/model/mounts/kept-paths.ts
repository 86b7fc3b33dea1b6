import { posix } from "node:path";
import { composeServiceLabel } from "../../api/syntax/compose-labels.ts";
import { fittedKey } from "../../api/syntax/fitted-key.ts";
import { keptVolumeName, renewalIn, sharedFilesIn } from "../../api/syntax/kept-volume.ts";
import { filesTargetOf, marksIn } from "../../api/syntax/project-files/marks.ts";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { projectPathsOf } from "../project-files.ts";
import { policyOf } from "./volume-policy.ts";

/** A slot of a service with Compose's meaning. */
export interface Keeper {
  readonly stack: string;
  /** The service's key in the compose file. */
  readonly key: string;
  readonly slot: number;
  readonly spec: TaskSpec | null;
}

type Keeping = Pick<Task, "spec" | "serviceAnnotations" | "slot"> &
  Partial<Pick<Task, "jobIteration">>;

/** Whether the spec has Compose's meaning. This is cheap enough for every task. */
export function isOfCompose(spec: TaskSpec | null | undefined): boolean {
  return spec?.container?.labels[composeServiceLabel] !== undefined;
}

/** Undefined for a task that keeps nothing: one with Swarm's meaning, a job's, or that of `service run`. */
export function keeperOf(task: Keeping): Keeper | undefined {
  const key = task.spec?.container?.labels[composeServiceLabel];
  if (key === undefined || task.jobIteration) return undefined;
  const { name = "", labels = {} } = task.serviceAnnotations ?? {};
  const stack = labels[stackLabel];
  if (!stack || !name.startsWith(`${stack}_`)) return undefined;
  // Users can set the label, and must not reach the volumes of another service by it.
  const own = name.slice(stack.length + 1);
  return {
    stack,
    key: fittedKey(stack, key) === own ? key : own,
    slot: task.slot,
    spec: task.spec,
  };
}

/** The name of the volume that keeps a path. As in Compose, a renewal leaves the project's files alone. */
export function keptNameOf({ stack, key, slot, spec }: Keeper, path: string): string {
  const labels = spec?.container?.labels;
  if (!keptFilesOf(spec).includes(path))
    return keptVolumeName(stack, key, path, slot, renewalIn(labels));
  const sharedKey = sharedFilesIn(labels).get(path);
  return sharedKey ? `${stack}_${sharedKey}` : keptVolumeName(stack, key, path, slot);
}

/** The volumes of the writable files that all replicas share with other services. */
export function sharedVolumeNamesOf(keeper: Keeper | undefined): string[] {
  if (keeper === undefined) return [];
  const keys = sharedFilesIn(keeper.spec?.container?.labels).values();
  return Array.from(keys, (key) => `${keeper.stack}_${key}`);
}

/** Whether the mount is a `- /data` to which the client has given that name. */
export function namesKept(keeper: Keeper, mount: Mount): boolean {
  const [name = ""] = mount.source.split("{{");
  if (!name.startsWith(`${keeper.stack}_${keeper.key}-`)) return false;
  return [1, keeper.slot].some((slot) => name === keptNameOf({ ...keeper, slot }, targetOf(mount)));
}

/** The name for a container's data if other data has the wanted one. */
export function spareNameOf(wanted: string, containerId: string): string {
  return `${wanted}.${containerId.slice(0, 12)}`;
}

/** The reverse of `spareNameOf`; undefined for the usual name of a kept volume. */
export function wantedNameOf(spare: string): string | undefined {
  return /^(.+)\.[0-9a-f]{12}$/.exec(spare)?.[1];
}

/** Pure: the folders that are kept: mounts without a name, and each VOLUME that nothing is mounted at. */
export function keptFoldersOf(
  spec: TaskSpec | null,
  imageVolumes: readonly string[],
  mounts: readonly Mount[] = spec?.container?.mounts ?? [],
): string[] {
  const covered = [...mounts.map(targetOf), ...projectPathsOf(spec)];
  const unmounted = imageVolumes
    .map((path) => posix.resolve("/", path))
    .filter((path) => !covered.includes(path) && !isCache(mountAround(mounts, path)));
  return [...new Set([...mounts.filter(isUnnamed).map(targetOf), ...unmounted])];
}

/** The paths of the project's writable files. Only the node can tell them from folders, which are not kept. */
export function keptFilesOf(spec: TaskSpec | null): string[] {
  return (spec?.container?.secrets ?? []).flatMap(({ file }) => {
    const target = filesTargetOf(file?.name);
    return target?.use === "files-rw" ? target.path : [];
  });
}

/** The mounts that take over what was kept at their paths. */
export function takersOf(
  keeper: Keeper | undefined,
  mounts = keeper?.spec?.container?.mounts,
): Mount[] {
  if (!keeper || !mounts) return [];
  return mounts
    .filter(({ type, source, readOnly }) => type !== "TMPFS" && source !== "" && !readOnly)
    .filter(
      (mount) =>
        !isCache(mount) && !marksIn(mount.volume?.labels).isFile && !namesKept(keeper, mount),
    );
}

export function takerAt(task: Keeping, path: string): Mount | undefined {
  return takersOf(keeperOf(task)).find((mount) => targetOf(mount) === path);
}

/** The mount at the path, or else the nearest above it. */
export function mountAround(mounts: readonly Mount[], path: string): Mount | undefined {
  return mounts
    .filter((mount) => `${path}/`.startsWith(`${targetOf(mount)}/`))
    .sort((a, b) => targetOf(b).length - targetOf(a).length)[0];
}

export function targetOf({ target }: Mount): string {
  return posix.resolve("/", target);
}

function isUnnamed(mount: Mount): boolean {
  const { type, source, readOnly, volume } = mount;
  const isPlain = !volume?.driver && Object.keys(volume?.driverOptions ?? {}).length === 0;
  return type === "VOLUME" && source === "" && isPlain && !readOnly && !isCache(mount);
}

function isCache(mount: Mount | undefined): boolean {
  return policyOf(mount?.volume?.labels ?? {}) === "cache";
}
