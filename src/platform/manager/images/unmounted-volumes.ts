import { posix } from "node:path";
import type { Mount } from "../../../gen/skep/Mount.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { supportsManagedVolumes } from "../../../model/managed/managed-volumes.ts";
import { composeSlotOf, managedFoldersOf } from "../../../model/mounts/managed-paths.ts";
import { policyOf } from "../../../model/mounts/volume-policy.ts";
import { projectPathsOf } from "../../../model/project-files.ts";
import { withReason } from "../../../model/reasons.ts";
import { isJob } from "../../../model/service-mode.ts";
import { sameTaskSpec } from "../../../model/specs/same-specs.ts";
import { timestampMs } from "../../../model/time.ts";
import { type TaskOfSlot, taskOfSlot } from "../../../model/volumes/task-volumes.ts";
import { listOf } from "../../../model/volumes/volume-notes.ts";
import { type Holdings, heldName } from "./holdings.ts";
import type { TagContext } from "./tag-claims.ts";

/** How long after its start a task has the warning as its error text. */
const asErrorMs = 5 * 60_000;

/** Pure: warns of each VOLUME whose data is not kept, if a service gets new tasks and some node has their image. */
export function unmountedVolumeWarnings(
  { view, holdings }: TagContext,
  service: Service,
): string[] {
  const { spec, previousSpec } = service;
  if (isJob(service) || sameTaskSpec(spec?.task, previousSpec?.task)) return [];
  return warningsOf(taskOfSlot(service, 1), [...view.all("node")], holdings);
}

/**
 * Pure: the task as users see it. A running one has these warnings as its message, because its node may have been the
 * first to get the image. Docker's clients show only a task's error text, so it has them there too, but only while it is
 * new. Neither is stored.
 */
export function withUnmountedVolumeNote({ view, holdings, nowMs }: TagContext, task: Task): Task {
  const { status } = task;
  if (status?.state !== "RUNNING" || status.err !== "" || task.jobIteration !== null) return task;
  const node = view.get("node", task.nodeId);
  const warnings = node === undefined ? [] : warningsOf(task, [node], holdings);
  if (warnings.length === 0) return task;
  const message = `warning: ${warnings.join("; ")}`;
  const isNew = status.timestamp !== null && nowMs - timestampMs(status.timestamp) < asErrorMs;
  return {
    ...task,
    status: withReason({ ...status, message, err: isNew ? message : "" }, { kind: "warning" }),
  };
}

/**
 * Pure: the warning for one VOLUME of an image; undefined if the mounts keep its data or say that it may be lost. Only
 * a mount at the very path keeps it: the VOLUME gets an anonymous volume that covers the mount of a parent folder.
 */
export function lossWarning(imageVolume: string, mounts: readonly Mount[]): string | undefined {
  const path = posix.resolve("/", imageVolume);
  const [nearest] = mounts
    .map((mount) => ({ mount, target: posix.resolve("/", mount.target) }))
    .filter(({ target }) => `${path}/`.startsWith(`${target}/`))
    .sort((a, b) => b.target.length - a.target.length);
  const lost = `data in ${path} is lost with each task`;
  const ways = "mount a named volume at that path, or a tmpfs if the data may be lost";
  if (nearest === undefined) return `${lost}, because the image has a VOLUME there: ${ways}`;
  const { mount, target } = nearest;
  if (mount.type === "TMPFS" || policyOf(mount.volume?.labels ?? {}) === "cache") return undefined;
  const isAnonymous = mount.type === "VOLUME" && mount.source === "";
  if (isAnonymous) return `${lost}, because its volume has no name: ${ways}`;
  if (target === path) return undefined;
  return `${lost}, because the image has a VOLUME there, which covers the mount at ${target}: ${ways}`;
}

function warningsOf(task: TaskOfSlot, nodes: readonly Node[], holdings: Holdings): string[] {
  const { spec } = task;
  const { image = "", mounts = [] } = spec?.container ?? {};
  const paths = holdings.find(nodes, heldName(image)).flatMap((holding) => holding.image.volumes);
  // The path of a mount with a template is known only on the node.
  if (mounts.some(({ target }) => target.includes("{{"))) return [];
  if (composeSlotOf(task) !== undefined) {
    const older = nodes.filter((node) => node.description && !supportsManagedVolumes(node));
    return (older.length === 0 ? [] : managedFoldersOf(spec, paths)).map(
      (path) =>
        `data in ${path} is lost with each task on ${listOf(older)}: upgrade Skep there, which keeps what the task has`,
    );
  }
  const covered = projectPathsOf(spec);
  return [...new Set(paths)]
    .filter((path) => !covered.includes(posix.resolve("/", path)))
    .flatMap((path) => lossWarning(path, mounts) ?? []);
}
