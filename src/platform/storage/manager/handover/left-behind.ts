import { programOf } from "../../../../api/syntax/image-program.ts";
import { folderLabelsIn } from "../../../../api/syntax/project-files/marks.ts";
import { anySlot, describeStorage, overlapsAny } from "../../../../api/syntax/storage-path.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import {
  hasFilesAt,
  pathKindOn,
  reportsHostPaths,
} from "../../../../model/host-paths/path-reports.ts";
import { imageVolumesOf } from "../../../../model/managed/managed-volumes.ts";
import type { DataRecord } from "../../../../model/managed/records.ts";
import { dataOwnerNamed, dataRecordsOf } from "../../../../model/managed/records.ts";
import { sharedFileNamesOf } from "../../../../model/mounts/file-volumes.ts";
import {
  managedFilesOf,
  managedFoldersOf,
  targetOf,
} from "../../../../model/mounts/managed-paths.ts";
import { specName } from "../../../../model/object-name.ts";
import { hasSucceeded, releasesOf } from "../../../../model/releases.ts";
import { isGlobal, isJob } from "../../../../model/service-mode.ts";
import { currentRevisionOf } from "../../../../model/specs/revisions.ts";
import { sameServiceSpec } from "../../../../model/specs/same-specs.ts";
import { copiesOn } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { addedStorageUses, type StackEdit, type StorageUse, storageUsesOf } from "./edit.ts";
import {
  excludesDataNode,
  isSameData,
  locationOf,
  type SlotEdit,
  slotEditsOf,
} from "./slot-edits.ts";

/** How an edit affects the data at one container path. */
export interface DataChange {
  readonly text: string;
  /** Whether the next task may lose access to that data. */
  readonly isLeftBehind: boolean;
}

/**
 * Compares where each container path's data is stored before and after an edit, and explains how to recover data that
 * is left behind.
 */
export function dataChangesOf(view: StoreView, edit: StackEdit): DataChange[] {
  const added = addedStorageUses(edit);
  const slotEdits = edit.requested.flatMap((spec) =>
    predecessorsOf(view, edit, spec).flatMap((old) => slotEditsOf(view, old, spec, added)),
  );
  return slotEdits.flatMap((slotEdit) =>
    slotEdit.before
      .filter(
        (record) => !(record.isReadOnly || isJobsFile(slotEdit, record)) || isLastUse(edit, record),
      )
      .filter(
        (record) =>
          slotEdit.old.id !== "" || !isAlsoInRunningPredecessor(slotEdits, slotEdit, record),
      )
      .flatMap((record) => changesOfRecord(view, edit, slotEdits, slotEdit, record)),
  );
}

/**
 * What the edit does to the data at one container path. A record's `source` is a host path or "VOLUME[/SUBPATH]". With
 * `copyFrom`, the data is still in that other volume, and has yet to be copied into `source`.
 */
function changesOfRecord(
  view: StoreView,
  edit: StackEdit,
  slotEdits: readonly SlotEdit[],
  slotEdit: SlotEdit,
  record: DataRecord,
): DataChange[] {
  const { path } = record;
  const subject = `service ${specName(slotEdit.spec)}`;
  const source = record.copyFrom?.name ?? record.source;
  // The node that has the data. `folder` records it for a host path.
  const home = record.folder ?? view.get("volume", source.split("/")[0] ?? "")?.home;
  const host = home?.hostname;
  const leftBehind = (cause: string): DataChange => ({
    text: `${subject} ${cause} is left behind in ${source}${host ? ` on node ${host}` : ""}; ${undoAdvice(view, edit, slotEdit, record)}`,
    isLeftBehind: true,
  });
  const next = slotEdit.after.find((candidate) => candidate.path === path);
  const isCopiedToNewMount =
    next !== undefined && next.source !== record.source && next.copyFrom?.name === source;
  if (!isCopiedToNewMount) return lossesOf(view, slotEdit, record, next).map(leftBehind);
  const copied = `has data in ${path}, which is copied into its new mount there`;
  if (racesWithOtherTask(slotEdits, slotEdit, next))
    return [leftBehind(`${copied} only if no other task fills that first: otherwise it`)];
  if (mayHaveFiles(view, edit, next))
    return [leftBehind(`${copied} only if that has no files: otherwise it`)];
  return [{ text: `${subject} ${copied}`, isLeftBehind: false }];
}

// Describes each part of the data that the service loses, as a phrase that the caller ends with "is left behind".
function lossesOf(
  view: StoreView,
  slotEdit: SlotEdit,
  record: DataRecord,
  next: DataRecord | undefined,
): string[] {
  const { before, after } = slotEdit;
  const { path, source } = record;
  const nestedMounts = after.filter((inner) => inner.path.startsWith(`${path}/`));
  const stillMounted = nestedMounts.filter(
    (inner) => inner.source === source + inner.path.slice(path.length),
  );
  const data =
    stillMounted.length > 0
      ? `all outside ${stillMounted.map((part) => part.path).join(" and ")}`
      : "the data";
  if (next === undefined) {
    const isCoveredByParentMount = after.some(
      (outer) =>
        path.startsWith(`${outer.path}/`) &&
        source === outer.source + path.slice(outer.path.length),
    );
    return isCoveredByParentMount && !hasAnonymousVolumeAt(view, slotEdit, path)
      ? []
      : [`no longer has ${describeStorage(source)} at ${path}: ${data}`];
  }
  if (!isSameData(view, record, next) || next.copyFrom?.name !== record.copyFrom?.name) {
    const describe = (shown: DataRecord) =>
      describeStorage(next.source === source ? locationOf(view, shown) : shown.source);
    return [`gets ${describe(next)} at ${path} instead of ${describe(record)}: ${data}`];
  }
  if (excludesDataNode(view, slotEdit, record))
    return [`may no longer run where it has written ${path}: unless you have copied the data, it`];
  // The mount is unchanged, but a new mount inside it hides the files at that path.
  return nestedMounts
    .filter(
      (inner) =>
        !inner.isReadOnly &&
        !stillMounted.includes(inner) &&
        !before.some((other) => other.path === inner.path),
    )
    .map(
      (inner) =>
        `gets ${describeStorage(inner.source)} at ${inner.path}: whatever it has written there`,
    );
}

function hasAnonymousVolumeAt(view: StoreView, slotEdit: SlotEdit, path: string): boolean {
  const { task } = slotEdit.spec;
  return managedFoldersOf(task, imageVolumesOf(view.all("node"), task) ?? []).includes(path);
}

function isJobsFile({ old }: SlotEdit, { source }: DataRecord): boolean {
  return isJob(old) && sharedFileNamesOf(old.spec).includes(source);
}

// Dropping a read-only mount leaves data behind only if no other service mounts that volume of the stack.
function isLastUse({ stack, after }: StackEdit, { source }: DataRecord): boolean {
  const mounts = after.flatMap(({ task }) => task?.container?.mounts ?? []);
  const sources = [...mounts.map((mount) => mount.source), ...after.flatMap(sharedFileNamesOf)];
  return source.startsWith(`${stack}_`) && !overlapsAny(source, sources);
}

// If both a removed and a running predecessor had this data, it is reported once, for the running one.
function isAlsoInRunningPredecessor(
  slotEdits: readonly SlotEdit[],
  { spec }: SlotEdit,
  { path, source }: DataRecord,
): boolean {
  return slotEdits
    .filter((slotEdit) => slotEdit.spec === spec && slotEdit.old.id !== "")
    .some(({ before }) =>
      before.some((record) => record.path === path && record.source === source),
    );
}

// Whether another task could write to the mount first: another replica, or a service that copies its own data there.
function racesWithOtherTask(
  slotEdits: readonly SlotEdit[],
  current: SlotEdit,
  { source }: DataRecord,
): boolean {
  return slotEdits.some(
    (slotEdit) =>
      slotEdit !== current &&
      slotEdit.after.some(
        (record) => record.source === source && (record.copyFrom || slotEdit.spec === current.spec),
      ),
  );
}

// A service that is renamed back has two predecessors: the removed service of that name, and the running one.
function predecessorsOf(view: StoreView, edit: StackEdit, spec: ServiceSpec): Service[] {
  const sameName = dataOwnerNamed(view, specName(spec));
  const renamed = sameName?.id ? undefined : renamedService(view, edit, spec);
  return [sameName, renamed].flatMap((service) =>
    service && !sameServiceSpec(service.spec, spec) ? service : [],
  );
}

// Guesses the old name of a renamed service: a removed service with the same program or a common mount target.
function renamedService(
  view: StoreView,
  { stack, before, after }: StackEdit,
  spec: ServiceSpec,
): Service | undefined {
  const traitsOf = (candidate: ServiceSpec) => [
    programOf(candidate.task?.container?.image ?? "", stack),
    ...storageUsesOf([candidate]).map(({ mount }) => targetOf(mount)),
  ];
  const removed = before.filter(
    (candidate) => !after.some((other) => specName(other) === specName(candidate)),
  );
  const similar = removed.find((candidate) =>
    traitsOf(candidate).some((trait) => traitsOf(spec).includes(trait)),
  );
  return similar && view.byName("service", specName(similar));
}

/** Whether a new mount may already have files when the data of an anonymous volume would be copied into it. */
function mayHaveFiles(
  view: StoreView,
  { stack, before, after }: StackEdit,
  { source }: DataRecord,
): boolean {
  const [name = ""] = source.split("/");
  const isHostPath = name === "";
  const isFilled = [...view.all("node")].some((node) => {
    if (!isHostPath) return copiesOn(node, name).some(({ isEmpty }) => !isEmpty);
    const isNotInspectedYet = reportsHostPaths(node) && !pathKindOn(node, source);
    return hasFilesAt(node, source) || isNotInspectedYet;
  });
  const overlapsSource = ({ path }: StorageUse) => overlapsAny(path, [source]);
  const writers = storageUsesOf(after).filter(overlapsSource);
  const bringsFiles = ({ path, mount: { volume }, spec }: StorageUse) => {
    const isPerReplica = path.includes(anySlot) || isGlobal({ spec });
    const mountsSubfolder = path.startsWith(`${source}/`);
    const getsProjectFiles = (folderLabelsIn(volume?.labels).kind ?? "volume") !== "volume";
    const isExternal =
      Boolean(volume?.driverOptions["device"]) || !["", "local"].includes(volume?.driver ?? "");
    return (
      (writers.length > 1 && isPerReplica) || mountsSubfolder || getsProjectFiles || isExternal
    );
  };
  // A node's report that a host folder is empty may be stale, so also consider earlier releases that wrote there.
  const succeeded = isHostPath ? releasesOf(view, stack).filter(hasSucceeded) : [];
  const earlier = succeeded.flatMap(({ steps }) => steps.flatMap(({ spec }) => spec ?? []));
  return (
    isFilled ||
    storageUsesOf([...before, ...earlier]).some(overlapsSource) ||
    writers.some(bringsFiles)
  );
}

function undoAdvice(
  view: StoreView,
  { stack, isWholeStack }: StackEdit,
  slotEdit: SlotEdit,
  record: DataRecord,
): string {
  const { old, after } = slotEdit;
  if (excludesDataNode(view, slotEdit, record))
    return `the constraint node.hostname==${record.folder?.hostname} returns to it`;
  const hasRecord = ({ name, spec }: ReleaseStep) =>
    name === specName(old.spec) &&
    dataRecordsOf(view, { ...old, spec }, record.slot).some(
      ({ path, source, location }) =>
        path === record.path && source === record.source && location === record.location,
    );
  const service = isWholeStack ? undefined : view.get("service", old.id);
  if (service !== undefined)
    return `\`skep service rollback ${specName(old.spec)} --to ${currentRevisionOf(service).number}\` returns to it`;
  const release = releasesOf(view, stack).find(
    (release) => hasSucceeded(release) && release.steps.some(hasRecord),
  );
  const advice = release
    ? `\`skep stack rollback ${stack} --to ${release.number}\` returns to it`
    : "to keep using it, mount it as before";
  const isFile = managedFilesOf(old.spec?.task ?? null).includes(record.path);
  const sources = after.map(({ source }) => source);
  const isPathOrStillMounted = record.source.includes("/") || overlapsAny(record.source, sources);
  const hasDevice = (record.location ?? record.source) !== record.source;
  // Only suggest mounting by name for a whole, plain volume that the service no longer mounts.
  return isFile || isPathOrStillMounted || hasDevice
    ? advice
    : `${advice}, or mount a volume with \`name: ${record.source}\` there`;
}
