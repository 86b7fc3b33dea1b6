import { imageVolumesMax } from "../../api/syntax/image-traits.ts";
import { managedPathIn, sharedFilesIn } from "../../api/syntax/managed-volume.ts";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { overlapsAny } from "../../api/syntax/storage-path.ts";
import type { Heir } from "../../gen/skep/Heir.ts";
import type { KeptVolume } from "../../gen/skep/KeptVolume.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import { databaseLabelOf, databaseOf } from "../database.ts";
import { hasFeature, persistentFolders } from "../features/features.ts";
import { heldImagesOf } from "../images/held-images.ts";
import {
  destinationMountsOf,
  hasComposeSemantics,
  type ManagedSlot,
  managedFilesOf,
  managedFoldersOf,
  managedPrefixOf,
  managedSlotOf,
  managedVolumeNameOf,
  namesManagedVolume,
  sharedVolumeNamesOf,
  targetOf,
} from "../mounts/managed-paths.ts";
import { hasSucceeded, releasesOf } from "../releases.ts";
import { isJob } from "../service-mode.ts";
import { atLeast, isTerminal } from "../task-state.ts";
import { timestampMs } from "../time.ts";
import { inventoryOf } from "../volumes/copies.ts";
import { namedVolumesOf, type TaskOfSlot, taskOfSlot } from "../volumes/task-volumes.ts";
import type { VolumeView } from "../volumes/volume-view.ts";
import { managedVolumeLabelsOf } from "./labels.ts";

// A managed volume is a named volume that Skep creates for an anonymous volume or a writable project file, so that the
// data survives task replacement. The `kept` field of services and tasks lists them. If the user later mounts a volume
// at the same path, the data is migrated into that destination mount, which is stored as `heir`. A volume's `home` is
// its one valid copy.

/** A current, planned or removed service. */
export type DataOwner = Pick<Service, "id" | "spec" | "kept" | "handover" | "madeFolders">;

/** A volume in the cluster whose name matches the pattern of a service's managed volumes. */
export interface FoundManagedVolume {
  readonly name: string;
  /** Counts from 1, also for a global service. */
  readonly slot: number;
  /** The path in the container, from its label. An adopted or restored volume may have none. */
  readonly path: string | undefined;
  readonly record: Volume | undefined;
  readonly heir?: Heir;
  /** The named volume that was later mounted at the path, once the data has moved into it. */
  readonly movedTo?: Volume;
  /** Set for a database's volume that no node has reported yet: the node of the task that will write it. */
  readonly expectedNodeId?: string;
}

/** The service's managed volumes that have or expect data, sorted by name. */
export function findManagedVolumes(view: VolumeView, service: DataOwner): FoundManagedVolume[] {
  const managedSlot = managedSlotOf(taskOfSlot(service, 1));
  if (managedSlot === undefined) return [];
  const prefix = managedPrefixOf(managedSlot);
  const found = new Map<string, FoundManagedVolume>();
  const sharedNames = sharedVolumeNamesOf(managedSlot);
  // A job has no managed volumes apart from shared project files.
  const isCandidate = ({ name }: Pick<Volume, "name">) =>
    (name.startsWith(prefix) && !isJob(service)) || sharedNames.includes(name);
  const add = ({ name, labels }: Pick<Volume, "name" | "labels">): void => {
    // The name ends in a six-digit hash and an optional slot number.
    const match = /-[0-9a-f]{6}(?:-(\d{1,5}))?$/.exec(name);
    const isOfOtherStack = (labels[stackLabel] ?? managedSlot.stack) !== managedSlot.stack;
    if (!match || isOfOtherStack) return;
    const path = managedPathIn(labels) ?? found.get(name)?.path;
    // Take the original record. Services that could not share it have their own records, with the id NAME@SERVICE.
    const record = view.volumesNamed(name).find(({ id }) => id === name);
    found.set(name, { name, slot: Number(match[1] ?? 1), path, record });
  };
  const volumes = [...view.all("volume")];
  const isDiscarded = (id: string) => volumes.some((each) => each.discardedCopyIds.includes(id));
  for (const node of view.all("node")) {
    for (const copy of inventoryOf(node)?.copies.filter(isCandidate) ?? [])
      if (copy.state === "COPY_ACTIVE" && !copy.isEmpty && !isDiscarded(copy.id)) add(copy);
  }
  for (const volume of volumes.filter(isCandidate))
    if (volume.home || volume.transfer || volume.mayHaveBackup) add(volume);
  if (!isJob(service)) addDestinations(found, volumes, service, managedSlot);
  for (const data of expectedDatabaseData(view, service))
    if (!found.has(data.name)) found.set(data.name, data);
  return [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Records in `found` which data is moving, or has moved, into a named volume that was mounted at its path. */
function addDestinations(
  found: Map<string, FoundManagedVolume>,
  volumes: readonly Volume[],
  service: DataOwner,
  managedSlot: ManagedSlot,
): void {
  const [{ stack }, prefix] = [managedSlot, managedPrefixOf(managedSlot)];
  for (const volume of volumes) {
    for (const { name, slot, path, heir, labels } of volume.kept?.volumes ?? []) {
      if (!heir || !name.startsWith(prefix) || (labels[stackLabel] ?? "") !== stack) continue;
      // Skip a destination that the service has handed over to another service.
      if (overlapsAny(heir.name, service.handover?.yielded ?? [])) continue;
      const record = found.get(name)?.record;
      const isSourceGone = !found.has(name) || (record?.hadHome === true && record.home === null);
      if (isSourceGone && volume.home === null) continue;
      found.set(name, { name, slot, path, record, heir, ...(isSourceGone && { movedTo: volume }) });
    }
  }
}

/** The anonymous volumes of a database's assigned tasks, even if still empty, oldest task first. */
function expectedDatabaseData(view: VolumeView, service: DataOwner): FoundManagedVolume[] {
  // A database may buffer acknowledged writes in memory, so even an empty volume pins it to its node.
  const { usesAnonymousVolume, isDirectoryExplicit } = databaseOf(service.spec);
  if (!service.spec?.replicated || !usesAnonymousVolume) return [];
  // With Swarm semantics, a program that may be no server, such as mongos, fails over until it has written.
  const isServer = isDirectoryExplicit || databaseLabelOf(service.spec) === "true";
  if (!isServer && !hasComposeSemantics(service.spec.task)) return [];
  const isPlaced = ({ status, desiredState }: Task) =>
    status !== null &&
    atLeast(status.state, "ASSIGNED") &&
    !isTerminal(status.state) &&
    !atLeast(desiredState, "SHUTDOWN");
  return view
    .tasksOfService(service.id)
    .filter(isPlaced)
    .sort(
      (a, b) =>
        timestampMs(a.meta?.createdAt) - timestampMs(b.meta?.createdAt) || (a.id < b.id ? -1 : 1),
    )
    .flatMap((task) => {
      const managedSlot = managedSlotOf(task);
      const description = view.get("node", task.nodeId)?.description;
      if (managedSlot === undefined || !description) return [];
      if (!hasComposeSemantics(task.spec) && !hasFeature(description, persistentFolders.name))
        return [];
      const imageVolumes = imageVolumesOf(view.all("node"), task.spec) ?? [];
      return managedFoldersOf(task.spec, imageVolumes).map((path) => {
        const name = managedVolumeNameOf(managedSlot, path);
        const record = view.volumesNamed(name).find(({ id }) => id === name);
        return { name, slot: task.slot, path, record, expectedNodeId: task.nodeId };
      });
    });
}

/** The managed volumes with data that a task needs in addition to the mounts in its spec. */
export function managedVolumesOf(
  view: VolumeView,
  service: DataOwner,
  task: TaskOfSlot,
  found: readonly FoundManagedVolume[] = findManagedVolumes(view, service),
): KeptVolume[] {
  const { spec, slot } = task;
  const managedSlot = managedSlotOf({ ...task, jobIteration: null });
  // Replicas added without a deploy share the first replica's anonymous volume (`- /data` in a compose file).
  const sharedMountOf = ({ name, path, movedTo }: FoundManagedVolume) =>
    movedTo &&
    spec?.container?.mounts.find((mount) => mount.source === name && targetOf(mount) === path);
  const sharedNames = sharedVolumeNamesOf(managedSlot);
  const slotVolumes = found.filter(
    (data) => data.slot === (slot || 1) || sharedMountOf(data) || sharedNames.includes(data.name),
  );
  if (managedSlot === undefined || slotVolumes.length === 0) return [];
  const imagePaths = imageVolumesOf(view.all("node"), spec);
  // If the image's VOLUME paths are not all known, assume that the existing volumes' paths are among them.
  const mayHaveUnknownPaths = imagePaths === undefined || imagePaths.length >= imageVolumesMax;
  const guessedPaths = mayHaveUnknownPaths ? slotVolumes.flatMap(({ path }) => path ?? []) : [];
  const namedPaths = (spec?.container?.mounts ?? [])
    .filter((mount) => namesManagedVolume(managedSlot, mount))
    .map(targetOf);
  const paths = [...managedPathsOf(spec, [...(imagePaths ?? []), ...guessedPaths]), ...namedPaths];
  const volumesInSpec = namedVolumesOf({ ...task, kept: null });
  const defaults = { slot, isSource: false, isRetry: false };
  return slotVolumes.flatMap((data) => {
    const { name, movedTo, heir = null } = data;
    const mountedPath = sharedMountOf(data)
      ? data.path
      : paths.find((path) => managedVolumeNameOf(managedSlot, path) === name);
    // The data has moved into a named volume, so mount that volume in place of the managed one.
    if (movedTo) {
      if (!mountedPath) return [];
      return { ...defaults, name: movedTo.name, path: mountedPath, labels: movedTo.labels, heir };
    }
    if (volumesInSpec.some((volume) => volume.name === name)) return [];
    const destination = destinationMountOf(task, name);
    // A volume is superseded once the slot has served from the destination. Its data is stale, and is not copied again.
    if (destination && service.kept?.superseded.includes(name)) return [];
    const isNeeded =
      destination || mountedPath || (mayHaveUnknownPaths && mayBelongToService(data, task));
    if (!isNeeded) return [];
    // The path stays "" until a node has the image.
    const path = destination ? targetOf(destination) : (mountedPath ?? "");
    const volume = {
      ...defaults,
      name,
      path,
      labels: managedVolumeLabelsOf(view, service.spec, path),
      heir,
    };
    if (!destination) return volume;
    // A source volume is not mounted, but copied into the destination.
    return {
      ...volume,
      isSource: true,
      isRetry: isRetryOfFailedMount(view, managedSlot.stack, destination),
    };
  });
}

/** The mount that replaces the managed volume `name` in the task's spec, if any. */
export function destinationMountOf(task: TaskOfSlot, name: string): Mount | undefined {
  const managedSlot = managedSlotOf(task);
  return destinationMountsOf(managedSlot).find(
    (mount) => managedSlot && managedVolumeNameOf(managedSlot, targetOf(mount)) === name,
  );
}

/** The paths of a task's managed volumes. Includes the image's VOLUMEs only if the node has reported the image. */
export function managedPathsOn(node: Node | undefined, { spec }: Pick<Task, "spec">): string[] {
  return managedPathsOf(spec, imageVolumesOf(node ? [node] : [], spec) ?? []);
}

/** The VOLUME paths of the spec's image; undefined if neither the nodes nor the spec's record know it. */
export function imageVolumesOf(nodes: Iterable<Node>, spec: TaskSpec | null): string[] | undefined {
  const images = heldImagesOf(nodes, spec?.container?.image ?? "");
  if (images.length === 0) {
    const record = spec?.database?.image;
    return record?.isInspected ? record.traits?.volumes : undefined;
  }
  return [...new Set(images.flatMap(({ volumes }) => volumes))];
}

/** Whether both the observed and the desired state are RUNNING. */
export function isInService({ status, desiredState }: Task): boolean {
  return status?.state === "RUNNING" && desiredState === "RUNNING";
}

function managedPathsOf(spec: TaskSpec | null, imageVolumes: readonly string[]): string[] {
  const sharedFiles = sharedFilesIn(spec?.container?.labels).keys();
  return [...managedFoldersOf(spec, imageVolumes), ...managedFilesOf(spec), ...sharedFiles];
}

// An adopted or restored volume has no path label, so check that no other service uses it.
function mayBelongToService(
  { path, record }: FoundManagedVolume,
  { serviceAnnotations }: TaskOfSlot,
): boolean {
  const users = record?.users ?? [];
  return (
    path === undefined &&
    users.every((user) => user.isCurrent && user.service === serviceAnnotations?.name)
  );
}

/** Whether the deploy in progress retries a mount that so far appeared only in failed deploys. */
function isRetryOfFailedMount(view: VolumeView, stack: string, { source }: Mount): boolean {
  const [newest, ...earlier] = releasesOf(view, stack);
  const releasesWithMount = earlier.filter(({ steps }) =>
    steps.some(({ spec }) =>
      spec?.task?.container?.mounts.some((mount) => mount.source === source),
    ),
  );
  return (
    newest?.state === "RELEASE_DEPLOYING" &&
    releasesWithMount.length > 0 &&
    !releasesWithMount.some(hasSucceeded)
  );
}
