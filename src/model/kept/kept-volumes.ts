import { isDeepStrictEqual } from "node:util";
import { keptPathIn } from "../../api/syntax/kept-volume.ts";
import { overlapsAny } from "../../api/syntax/storage-path.ts";
import type { Heir } from "../../gen/skep/Heir.ts";
import type { KeptVolume } from "../../gen/skep/KeptVolume.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import { hasFeature } from "../features/features.ts";
import { imageKey } from "../images/image-key.ts";
import { isJob } from "../service-mode.ts";
import { timestampMs } from "../time.ts";
import { stackLabel } from "../validate/annotations.ts";
import { inventoryOf } from "../volumes/copies.ts";
import { namedVolumesOf, type TaskOfSlot, taskOfSlot } from "../volumes/task-volumes.ts";
import type { VolumeView } from "../volumes/volume-view.ts";
import { keptLabelsOf } from "./labels.ts";
import { keeperOf, keptFilesOf, keptFoldersOf, keptNameOf, takerAt } from "./paths.ts";

/** A node reports no more VOLUME paths of one image. So an image with that many may have others. */
export const imageVolumesMax = 8;

/** Data in the cluster whose name is like that of a volume which a service keeps. */
export interface FoundData {
  readonly name: string;
  /** Counts from 1, also for a global service. */
  readonly slot: number;
  /** What its label says. An adopted or restored volume may have none. */
  readonly path: string | undefined;
  readonly record: Volume | undefined;
  readonly heir?: Heir;
  /** Set once the heir has the data. */
  readonly movedTo?: Volume;
}

/** Pure: all such data of a service, by name. */
export function findData(view: VolumeView, service: Service): FoundData[] {
  const keeper = keeperOf(taskOfSlot(service, 1));
  if (keeper === undefined || isJob(service)) return [];
  const start = `${keeper.stack}_${keeper.key}-`;
  const found = new Map<string, FoundData>();
  const add = ({ name, labels }: Pick<Volume, "name" | "labels">): void => {
    const match = name.startsWith(start) && /-[0-9a-f]{6}(?:-(\d{1,5}))?$/.exec(name);
    if (!match || (labels[stackLabel] ?? keeper.stack) !== keeper.stack) return;
    const path = keptPathIn(labels) ?? found.get(name)?.path;
    const record = view.volumesNamed(name).find(({ id }) => id === name);
    found.set(name, { name, slot: Number(match[1] ?? 1), path, record });
  };
  const volumes = [...view.all("volume")];
  const discarded = new Set(volumes.flatMap(({ discardedCopyIds }) => discardedCopyIds));
  for (const node of view.all("node")) {
    for (const copy of inventoryOf(node)?.copies ?? [])
      if (copy.state === "COPY_ACTIVE" && !copy.isEmpty && !discarded.has(copy.id)) add(copy);
  }
  for (const one of volumes) if (one.home || one.transfer || one.mayHaveBackup) add(one);
  for (const volume of volumes) {
    for (const { name, slot, path, heir, labels } of volume.kept?.volumes ?? []) {
      if (!heir || !name.startsWith(start) || labels[stackLabel] !== keeper.stack) continue;
      if (overlapsAny(heir.name, service.handover?.yielded ?? [])) continue;
      const record = found.get(name)?.record;
      const isGone = !found.has(name) || (record?.hadHome === true && record.home === null);
      if (isGone && volume.home === null) continue;
      found.set(name, { name, slot, path, record, heir, ...(isGone && { movedTo: volume }) });
    }
  }
  return [...found.values()].sort((a, b) => (a.name < b.name ? -1 : 1));
}

/** Pure: the volumes with data that a task needs beside those of its spec. */
export function keptVolumesOf(
  view: VolumeView,
  service: Service,
  task: TaskOfSlot,
  found: readonly FoundData[] = findData(view, service),
): KeptVolume[] {
  const { spec, slot, serviceId, serviceAnnotations } = task;
  const keeper = keeperOf(task);
  const ofSlot = found.filter((data) => data.slot === (slot || 1));
  if (keeper === undefined || ofSlot.length === 0) return [];
  const ofImage = imageVolumesOf(view.all("node"), spec);
  const isUnsure = ofImage === undefined || ofImage.length >= imageVolumesMax;
  const guessed = isUnsure ? ofSlot.flatMap(({ path }) => path ?? []) : [];
  const paths = keptPathsOf(spec, [...(ofImage ?? []), ...guessed]);
  const named = namedVolumesOf({ spec, slot, serviceId, serviceAnnotations });
  const tasks = view.tasksOfSlot(service.id, slot);
  const pathOf = ({ name, path, record, movedTo }: FoundData): string | undefined => {
    const kept = paths.find((one) => keptNameOf(keeper, one) === name);
    if (kept !== undefined || movedTo) return kept;
    if (path !== undefined)
      return keptNameOf(keeper, path) === name && awaitsTaker(spec, path, tasks) ? path : undefined;
    const isOthers = record?.users.some((user) => user.service !== serviceAnnotations?.name);
    const isLeft = record?.users.some((user) => !user.isCurrent);
    return isUnsure && !isOthers && !isLeft ? "" : undefined;
  };
  return ofSlot.flatMap((data) => {
    const { name, record, movedTo, heir = null } = data;
    const path = pathOf(data);
    if (path === undefined || named.some((one) => one.name === name)) return [];
    if (movedTo) return { name: movedTo.name, slot, path, labels: movedTo.labels, heir };
    // That task may have newer data, which its node reports after its upgrade.
    if (!record?.home && tasks.some((one) => runsOnOlderNode(view, one))) return [];
    return { name, slot, path, labels: keptLabelsOf(view, service.spec, path), heir };
  });
}

/** Pure: whether the volume loop has yet to give the task its kept volumes. */
export function lacksKeptVolumes(view: VolumeView, service: Service, task: Task): boolean {
  // The task of a dry run or of `service run` is not stored, so it would wait for ever.
  if (keeperOf(task) === undefined || view.get("task", task.id) === undefined) return false;
  return !isDeepStrictEqual(task.kept?.volumes ?? [], keptVolumesOf(view, service, task));
}

/** Pure: the kept paths of a task, as far as its node has reported its image. */
export function keptPathsOn(node: Node | undefined, { spec }: Pick<Task, "spec">): string[] {
  return keptPathsOf(spec, imageVolumesOf(node ? [node] : [], spec) ?? []);
}

/** Pure: the VOLUME paths of the spec's image; undefined if none of the nodes has it. */
export function imageVolumesOf(nodes: Iterable<Node>, spec: TaskSpec | null): string[] | undefined {
  const { tag, digest } = imageKey(spec?.container?.image ?? "");
  const images = [...nodes].flatMap(
    ({ description }) =>
      description?.images?.images.find(({ id, digests, tags }) =>
        digest ? id === digest || digests.includes(digest) : tags.some(({ name }) => name === tag),
      ) ?? [],
  );
  return images.length === 0 ? undefined : [...new Set(images.flatMap(({ volumes }) => volumes))];
}

/** Whether the node's version keeps anything. */
export function canKeep(node: Node | undefined): boolean {
  return hasFeature(node?.description ?? null, "kept-state");
}

/** Whether the task runs, and is meant to. */
export function isInService({ status, desiredState }: Task): boolean {
  return status?.state === "RUNNING" && desiredState === "RUNNING";
}

function keptPathsOf(spec: TaskSpec | null, imageVolumes: readonly string[]): string[] {
  return [...keptFoldersOf(spec, imageVolumes), ...keptFilesOf(spec)];
}

// The first task with a mount at the path copies the data, so it must run where that is.
function awaitsTaker(spec: TaskSpec | null, path: string, tasks: readonly Task[]): boolean {
  if (takerAt(spec, path) === undefined) return false;
  const last = tasks
    .filter(({ status }) => status?.runningAt)
    .sort((a, b) => timestampMs(b.status?.runningAt) - timestampMs(a.status?.runningAt))[0];
  return [last, ...tasks.filter(isInService)].some((one) => !takerAt(one?.spec, path));
}

function runsOnOlderNode(view: VolumeView, task: Task): boolean {
  return isInService(task) && !canKeep(view.get("node", task.nodeId));
}
