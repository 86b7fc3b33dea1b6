import { posix } from "node:path";
import { skepVersion } from "../../../base/version.ts";
import type { Mount } from "../../../gen/skep/Mount.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { Task } from "../../../gen/skep/Task.ts";
import { managersWithout } from "../../../manager/features/use-feature.ts";
import { lacksImageTraits, withImageTraits } from "../../../model/database.ts";
import { persistentFolders } from "../../../model/features/features.ts";
import { reportedTraitsOf } from "../../../model/images/held-images.ts";
import { hasComposeSemantics, managedFoldersOf } from "../../../model/mounts/managed-paths.ts";
import { volumePolicyOf } from "../../../model/mounts/volume-policy.ts";
import { projectPathsOf } from "../../../model/project-files.ts";
import { withReason } from "../../../model/reasons.ts";
import { isJob } from "../../../model/service-mode.ts";
import { sameTaskSpec } from "../../../model/specs/same-specs.ts";
import { timestampMs } from "../../../model/time.ts";
import { type TaskOfSlot, taskOfSlot } from "../../../model/volumes/task-volumes.ts";
import { inventoryNameOf } from "./image-inventory.ts";
import type { TagContext } from "./tag-claims.ts";

/** How long after a task starts the warning is also shown as its error. */
const asErrorMs = 5 * 60_000;

/**
 * Warns about each VOLUME in the image whose data is not persisted. Only applies if the change creates new tasks and
 * some node has the image.
 */
export function unmountedVolumeWarnings(
  { view, imageInventory }: TagContext,
  service: Service,
): string[] {
  const { spec, previousSpec } = service;
  if (isJob(service) || sameTaskSpec(spec?.task, previousSpec?.task)) return [];
  return warningsOf({ view, imageInventory }, taskOfSlot(service, 1), [...view.all("node")]);
}

/**
 * Adds the same warnings to a running task's status message, since no node may have had the image at deploy time.
 * Docker clients only show a task's error, so a new task also gets them there. Neither is stored.
 */
export function withUnmountedVolumeNote(
  { view, imageInventory, nowMs }: TagContext,
  task: Task,
): Task {
  const { status } = task;
  if (status?.state !== "RUNNING" || status.err !== "" || task.jobIteration !== null) return task;
  const node = view.get("node", task.nodeId);
  const warnings = node === undefined ? [] : warningsOf({ view, imageInventory }, task, [node]);
  if (warnings.length === 0) return task;
  const message = `warning: ${warnings.join("; ")}`;
  const isNew = status.timestamp !== null && nowMs - timestampMs(status.timestamp) < asErrorMs;
  return {
    ...task,
    status: withReason({ ...status, message, err: isNew ? message : "" }, { kind: "warning" }),
  };
}

/**
 * The warning for one VOLUME of an image, or undefined if the mounts persist its data or mark it as disposable. Only a
 * mount at the exact path persists it: otherwise the VOLUME gets an anonymous volume that shadows any parent mount.
 */
export function lossWarning(imageVolume: string, mounts: readonly Mount[]): string | undefined {
  const path = posix.resolve("/", imageVolume);
  const [nearest] = mounts
    .map((mount) => ({ mount, target: posix.resolve("/", mount.target) }))
    .filter(({ target }) => `${path}/`.startsWith(`${target}/`))
    .sort((a, b) => b.target.length - a.target.length);
  const lost = `data in ${path} is lost with each task`;
  const remedy = "mount a named volume at that path, or a tmpfs if the data may be lost";
  if (nearest === undefined) return `${lost}, because the image has a VOLUME there: ${remedy}`;
  const { mount, target } = nearest;
  if (mount.type === "TMPFS" || volumePolicyOf(mount.volume?.labels ?? {}) === "cache")
    return undefined;
  const isAnonymous = mount.type === "VOLUME" && mount.source === "";
  if (isAnonymous) return `${lost}, because its volume has no name: ${remedy}`;
  if (target === path) return undefined;
  return `${lost}, because the image has a VOLUME there, which covers the mount at ${target}: ${remedy}`;
}

function warningsOf(
  { view, imageInventory }: Pick<TagContext, "view" | "imageInventory">,
  task: TaskOfSlot,
  nodes: readonly Node[],
): string[] {
  const { spec } = task;
  const { image = "", mounts = [] } = spec?.container ?? {};
  const paths = imageInventory
    .find(nodes, inventoryNameOf(image))
    .flatMap((copy) => copy.image.volumes);
  // The path of a mount with a template is known only on the node.
  if (mounts.some(({ target }) => target.includes("{{"))) return [];
  // The leader completes the classification a moment after the node has reported the image.
  const traits = lacksImageTraits({ task: spec }) && reportedTraitsOf(nodes, image);
  const service = { task: spec, annotations: task.serviceAnnotations };
  const classified = traits ? withImageTraits(service, traits).task : spec;
  const managed = managedFoldersOf(classified, paths);
  const covered = [...projectPathsOf(spec), ...managed];
  const losses = [...new Set(paths)]
    .filter((path) => !covered.includes(posix.resolve("/", path)))
    .flatMap((path) => lossWarning(path, mounts) ?? []);
  const needsFeature = managed.length > 0 && !hasComposeSemantics(spec);
  const outdated = needsFeature ? managersWithout(view, persistentFolders) : [];
  if (outdated.length === 0) return losses;
  return [
    ...losses,
    `data in ${managed.join(", ")} persists only under a leader with Skep ${skepVersion}: upgrade ${outdated.join(", ")}`,
  ];
}
