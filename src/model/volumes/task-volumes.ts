import { mergeLabels } from "../../api/syntax/project-files/marks.ts";
import { memoize } from "../../base/memoize.ts";
import type { KeptVolume } from "../../gen/skep/KeptVolume.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { hasStorageMounts } from "../handover/storages.ts";
import { onlyReadsFile, sharedFileMountsOf } from "../mounts/file-volumes.ts";
import { destinationMountAt, mayHaveManagedVolumes, targetOf } from "../mounts/managed-paths.ts";
import { type PlaceholderContext, placeholderFiller, templateLimits } from "../placeholder.ts";
import { hasPluginOrDevice } from "./external-mount.ts";

/** A named volume of the local driver without a device, whose name is the same for each task of a slot. */
export interface NamedVolume {
  readonly name: string;
  /** The labels of the mount. */
  readonly labels: Readonly<Record<string, string>>;
  /** Whether each slot has a different name, as with `data-{{.Task.Slot}}`. */
  readonly isPerSlot: boolean;
  readonly isWritable: boolean;
}

/**
 * The task fields that determine its volume names. `kept` lists its managed volumes, which Skep creates to persist
 * anonymous volumes and writable project files.
 */
export type TaskOfSlot = Pick<Task, "spec" | "serviceId" | "serviceAnnotations" | "slot" | "kept">;

type SlotOwner = Pick<Service, "id" | "spec" | "kept">;

/** Template errors are expensive. After this many, a task's remaining templates are skipped. */
const failuresMax = 4;

const none: readonly never[] = [];
const volumesOf = memoize((task: TaskOfSlot): readonly NamedVolume[] =>
  findVolumes(task, task.spec?.container?.mounts ?? []),
);
/** Most decisions ask about the first slot. They get the same object, so its volumes are found only once. */
const firstTaskOf = memoize((service: SlotOwner) => newTaskOfSlot(service, 1));

/** Whether the spec may have a `NamedVolume`. This is cheap enough for every task. */
export function hasNamedVolumes(spec: TaskSpec | null | undefined): boolean {
  return mayHaveManagedVolumes(spec) || (spec?.container?.mounts.some(isNamedAndLocal) ?? false);
}

/** Whether volumes or host paths may matter for the spec's placement. This is cheap enough for every task. */
export function mayHaveStorage(spec: TaskSpec | null | undefined): boolean {
  return mayHaveManagedVolumes(spec) || hasStorageMounts(spec);
}

/** The named volumes of a task. Names that depend on the node or on the task's id are left out. */
export function namedVolumesOf(task: TaskOfSlot): readonly NamedVolume[] {
  return hasNamedVolumes(task.spec) || task.kept ? volumesOf(task) : none;
}

/** The task's volume with this name, if it has one. */
export function volumeNamed(task: TaskOfSlot, name: string): NamedVolume | undefined {
  return namedVolumesOf(task).find((volume) => volume.name === name);
}

/** The names of the volumes that a task may write. */
export function writtenNamesOf(task: TaskOfSlot): string[] {
  return namedVolumesOf(task).flatMap(({ name, isWritable }) => (isWritable ? name : []));
}

/** The volume for a single mount, ignoring the task's other mounts and managed volumes. */
export function volumeOfMount(task: TaskOfSlot, mount: Mount): NamedVolume | undefined {
  return findVolumes({ ...task, kept: null }, [mount])[0];
}

/** Represents the task that the service would create in a slot. */
export function taskOfSlot(service: SlotOwner, slot: number): TaskOfSlot {
  return slot === 1 ? firstTaskOf(service) : newTaskOfSlot(service, slot);
}

function newTaskOfSlot(service: SlotOwner, slot: number): TaskOfSlot {
  return {
    spec: service.spec?.task ?? null,
    serviceId: service.id,
    serviceAnnotations: service.spec?.annotations ?? null,
    slot,
    ...managedVolumesOfSlot(service, slot),
  };
}

/** The `kept` field for a new task in a slot. Absent if the slot has no managed volumes. */
export function managedVolumesOfSlot(
  { kept }: Pick<Service, "kept">,
  slot: number,
): Pick<Task, "kept"> {
  const volumes = kept?.volumes.filter((volume) => volume.slot === slot);
  return volumes?.length ? { kept: { volumes, hostnames: [], superseded: [] } } : {};
}

/**
 * Returns a function that turns a mount's source template into a predicate: can it expand to this volume name for some
 * task of the service?
 */
export function volumeNameMatchersOf(
  service: Pick<Service, "id" | "spec">,
): (source: string) => (name: string) => boolean {
  // NUL marks the parts that vary between tasks, and acts as a wildcard. With slot 0, the slot varies too.
  const fill = fillerOf(taskOfSlot(service, 0), "\0");
  return (source) => {
    const [start = "", ...rest] = fill(source).split("\0");
    const end = rest.at(-1);
    return (name) =>
      end === undefined ? name === start : name.startsWith(start) && name.endsWith(end);
  };
}

/** Whether a mount's source template can expand to this volume name for some task of the service. */
export function canExpandTo(
  service: Pick<Service, "id" | "spec">,
  source: string,
  name: string,
): boolean {
  const matcherFor = volumeNameMatchersOf(service);
  const matchesName = matcherFor(source);
  return matchesName(name);
}

function isNamedAndLocal(mount: Mount): boolean {
  return mount.type === "VOLUME" && mount.source !== "" && !hasPluginOrDevice(mount);
}

function findVolumes(task: TaskOfSlot, mounts: readonly Mount[]): NamedVolume[] {
  const volumes = new Map<string, NamedVolume>();
  // Expanding a name with two different dummy values reveals whether it depends on the node or the task id.
  const [fill, fillOther] = [fillerOf(task, "a"), fillerOf(task, "b")];
  const fillLabel = fillerOf(task, "");
  const fillNextSlot = fillerOf({ ...task, slot: task.slot + 1 }, "a");
  for (const mount of mounts.filter(isNamedAndLocal)) {
    const name = fill(mount.source);
    const hasStableName = name !== "" && name === fillOther(mount.source);
    if (!hasStableName || hasMoved(task, mount)) continue;
    const labels = Object.entries(mount.volume?.labels ?? {}).map(
      ([key, value]) => [key, fillLabel(value)] as const,
    );
    const earlierMount = volumes.get(name);
    volumes.set(name, {
      name,
      labels: mergeLabels(earlierMount?.labels ?? {}, Object.fromEntries(labels)),
      isPerSlot: task.slot > 0 && name !== fillNextSlot(mount.source),
      isWritable: earlierMount?.isWritable === true || !mount.readOnly,
    });
  }
  for (const { name, labels } of task.kept?.volumes ?? []) {
    const isPerSlot = task.slot > 0 && sharedFileMountsOf(task, name).length === 0;
    const isWritable = !onlyReadsFile(task, name);
    if (!volumes.has(name)) volumes.set(name, { name, labels, isPerSlot, isWritable });
  }
  return [...volumes.values()];
}

// Whether an anonymous volume's data has moved into a named volume (`heir`) that was once mounted at the same path. The
// task then uses that volume instead.
function hasMoved(task: TaskOfSlot, mount: Mount): boolean {
  const isSuccessor = ({ name, path, heir }: KeptVolume) =>
    name === heir?.name && path === targetOf(mount);
  return (
    Boolean(task.kept?.volumes.some(isSuccessor)) && !destinationMountAt(task, targetOf(mount))
  );
}

// `varying` is substituted for every value that differs between the tasks of a slot.
function fillerOf(task: TaskOfSlot, varying: string): (text: string) => string {
  const { name = "", labels = {} } = task.serviceAnnotations ?? {};
  const context: PlaceholderContext = {
    Service: { ID: task.spec?.oneOff?.serviceId ?? task.serviceId, Name: name, Labels: labels },
    Node: { ID: varying, Hostname: varying, Platform: { Architecture: varying, OS: varying } },
    Task: { ID: varying, Name: varying, Slot: task.slot > 0 ? String(task.slot) : varying },
  };
  let fill: ((text: string) => string) | undefined;
  let failures = 0;
  return (text) => {
    if (!text.includes("{{")) return text;
    fill ??= placeholderFiller(context, templateLimits.names);
    try {
      return failures >= failuresMax ? "" : fill(text);
    } catch {
      failures += 1;
      return ""; // The node will reject the task and report the error.
    }
  };
}
