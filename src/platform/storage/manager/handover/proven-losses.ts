import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { programOf } from "../../../../api/syntax/image-program.ts";
import { renewalIn } from "../../../../api/syntax/managed-volume.ts";
import { overlapsAny } from "../../../../api/syntax/storage-path.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { isDatabase } from "../../../../model/database.ts";
import { storagesOf, taskStorageSpecOf } from "../../../../model/handover/storages.ts";
import { hasVisibleFilesAt } from "../../../../model/host-paths/path-reports.ts";
import {
  type DataRecord,
  dataOwnerNamed,
  dataRecordsOf,
} from "../../../../model/managed/records.ts";
import { enclosingMount } from "../../../../model/mounts/managed-paths.ts";
import { volumePolicyOf } from "../../../../model/mounts/volume-policy.ts";
import { specName } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { desiredReplicas } from "../../../../model/service-mode.ts";
import { sameServiceSpec } from "../../../../model/specs/same-specs.ts";
import { constraintsAllow } from "../../../../model/volumes/allowed-nodes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  contentsOf,
  hasProjectFiles,
  isEmptyVolume,
  isFilledInAdvance,
  volumeNameOf,
} from "./contents.ts";
import {
  type DataPaths,
  databasePathsOf,
  isAnonymous,
  narrowedTo,
  recordAt,
} from "./data-paths.ts";
import { addedStorageUses, type StackEdit } from "./edit.ts";
import { excludesDataNode, isSameData, type SlotEdit, slotEditsOf } from "./slot-edits.ts";

/** Data that a service has, and would no longer find after an edit. */
export interface DataLoss {
  /** The service that has the data. Its id is "" if it was already removed. */
  readonly old: Service;
  /** Where the service has looked for the data. */
  readonly lost: DataRecord;
  /** Where it will look. */
  readonly path: string;
  /** What it finds there. Undefined if nothing is stored there. */
  readonly next: DataRecord | undefined;
  /** The mount stays, but the constraints exclude the node that has its files. */
  readonly leavesNode: boolean;
}

/**
 * The losses that recorded facts prove, which are some of those that `dataChangesOf` warns of. An edit of a single
 * service may be one step of a larger change, so it proves only that a database loses its data directory.
 */
export function provenLossesOf(view: StoreView, edit: StackEdit, spec: ServiceSpec): DataLoss[] {
  const slotEdits = predecessorsOf(view, edit, spec).flatMap((old) =>
    slotEditsOf(view, old, spec, addedStorageUses(edit)),
  );
  return slotEdits.flatMap((slotEdit) =>
    slotEdit.before.flatMap((record) => {
      if (record.isReadOnly || isGivenUp(view, slotEdit, record)) return [];
      const directory = databasePathsOf(slotEdit, record);
      const paths = directory ?? { before: record.path, after: record.path };
      const loss = lossAt(view, slotEdit, record, paths);
      if (!loss || continuesOtherService(view, edit, slotEdit, loss)) return [];
      if (isCopiedByOwner(view, edit, spec, loss)) return [];
      // A database that has run has written its directory, even where nodes cannot see that.
      const isProven = directory
        ? contentsOf(view, loss.lost) !== "none"
        : edit.isWholeStack && isOtherLoss(view, edit, slotEdit, loss);
      return isProven ? loss : [];
    }),
  );
}

// The service of that name. A new one may also be one that the edit removes, if it runs the same program.
function predecessorsOf(view: StoreView, edit: StackEdit, spec: ServiceSpec): Service[] {
  const sameName = dataOwnerNamed(view, specName(spec));
  const renamed = sameName?.id
    ? []
    : removedBy(view, edit).filter((old) => isSameProgram(old.spec, spec));
  return [...renamed, sameName].flatMap((old) =>
    old && !sameServiceSpec(old.spec, spec) ? old : [],
  );
}

function removedBy(view: StoreView, { before, after }: StackEdit): Service[] {
  const staying = after.map(specName);
  return before
    .map(specName)
    .flatMap((name) => (staying.includes(name) ? [] : (view.byName("service", name) ?? [])));
}

// An application's services often share an image, and differ only in their commands.
function isSameProgram(a: ServiceSpec | null, b: ServiceSpec): boolean {
  const [first, second] = [a, b].map((spec) => {
    const { image = "", command, args } = spec?.task?.container ?? {};
    return [programOf(image, stackOfSpec(b)), isDatabase(spec) || [command, args]];
  });
  return isDeepStrictEqual(first, second);
}

// Whether the edit itself says that the data is no longer wanted: by scaling, by `deploy -V`, or by calling it a cache.
function isGivenUp(view: StoreView, { old, spec }: SlotEdit, record: DataRecord): boolean {
  const { slot, path, source } = record;
  const isOfFirstSlot = () => dataRecordsOf(view, old, 1).some((first) => first.source === source);
  if (slot > 1 && (slot > desiredReplicas({ spec }) || isOfFirstSlot())) return true;
  const [before, after] = [old.spec, spec].map((one) => renewalIn(one?.task?.container?.labels));
  if (after !== "" && after !== before && isAnonymous(old.spec, record)) return true;
  const mount = enclosingMount(spec.task?.container?.mounts ?? [], path);
  return volumePolicyOf(mount?.volume?.labels ?? {}) === "cache";
}

function lossAt(
  view: StoreView,
  slotEdit: SlotEdit,
  record: DataRecord,
  paths: DataPaths,
): DataLoss | undefined {
  const { old, spec, after } = slotEdit;
  const { after: path = record.path } = paths;
  const enclosing = recordAt(after, path);
  const next = enclosing && narrowedTo(enclosing, path);
  const lost = narrowedTo(record, paths.before);
  const isKept =
    paths.after === undefined
      ? after.some((other) => isSameData(view, record, other))
      : next !== undefined && isSameData(view, lost, next);
  if (isKept) {
    const leavesNode =
      excludesDataNode(view, slotEdit, record) &&
      ![...view.all("node")].some(
        (node) => constraintsAllow(spec.task, node) && hasVisibleFilesAt(node, record.source),
      );
    return leavesNode ? { old, lost: record, path, next, leavesNode } : undefined;
  }
  // With `copyFrom`, the data is still in an anonymous volume, which a node copies into the mount if that is empty.
  const source = record.copyFrom?.name ?? record.source;
  if (enclosing?.source === source && source !== record.source) return undefined;
  if (enclosing?.copyFrom?.name === source) {
    if (enclosing.copyFrom.isRetry || contentsOf(view, enclosing) !== "files") return undefined;
  }
  if (enclosing && isFilledInAdvance(view, enclosing.source)) return undefined;
  return { old, lost: { ...record, source }, path, next, leavesNode: false };
}

// A new service that takes over the data of a removed one is that service under a new name, whatever its name once had.
function continuesOtherService(
  view: StoreView,
  edit: StackEdit,
  { old, spec }: SlotEdit,
  { lost, next }: DataLoss,
): boolean {
  if (old.id !== "" && specName(old.spec) === specName(spec)) return false;
  const others = edit.after.filter((other) => other !== spec);
  if (old.id !== "" && isMountedBy(others, lost)) return true;
  // Docker's tools rename a service in two requests, so the other one may be gone already, or still be there.
  const candidates =
    old.id === ""
      ? [...view.all("service"), ...(view.cluster()?.removedServices?.services ?? [])]
      : removedBy(view, edit);
  return candidates
    .filter((other) => specName(other.spec) !== specName(old.spec))
    .filter((other) => stackOfSpec(other.spec) === edit.stack)
    .flatMap((other) => dataRecordsOf(view, other, lost.slot))
    .some(({ path, source }) => path === next?.path && source === next.source);
}

// With `volumes_from`, the anonymous volume is another service's, which copies it into the volume that both get.
function isCopiedByOwner(
  view: StoreView,
  { after }: StackEdit,
  spec: ServiceSpec,
  { lost, next }: DataLoss,
): boolean {
  return after
    .filter((other) => other !== spec)
    .flatMap((other) =>
      dataRecordsOf(view, { id: "", ...dataOwnerNamed(view, specName(other)), spec: other }, 1),
    )
    .some(({ source, copyFrom }) => copyFrom?.name === lost.source && source === next?.source);
}

function isOtherLoss(
  view: StoreView,
  edit: StackEdit,
  { old, spec, after }: SlotEdit,
  { lost, next, leavesNode }: DataLoss,
): boolean {
  if (contentsOf(view, lost) !== "files") return false;
  if (leavesNode) return true;
  const name = volumeNameOf(lost.source);
  const isReplaced = after.some(({ path }) => path === lost.path);
  // A host's folder may hold settings or code, and the user may have copied it to another folder.
  if (name === "") return isReplaced && next !== undefined && isEmptyVolume(view, next);
  const isRenamed = specName(old.spec) !== specName(spec);
  const mounts = old.spec?.task?.container?.mounts ?? [];
  // An anonymous volume inside another mount only masks a part of it, such as node_modules.
  if (isAnonymous(old.spec, lost))
    return (isRenamed || isReplaced) && !enclosingMount(mounts, posix.dirname(lost.path));
  const isProjectFile = lost.location === undefined;
  if (isProjectFile || hasProjectFiles(view, name)) return false;
  if (!isReplaced) return !isRenamed && !isMountedBy(edit.after, lost);
  const isHandedOver = addedStorageUses(edit).some(
    (use) => use.spec !== spec && overlapsAny(lost.source, [use.path]),
  );
  // Services that trade their volumes each get the other's data.
  return !isHandedOver || (next !== undefined && contentsOf(view, next) === "files");
}

function isMountedBy(specs: readonly ServiceSpec[], { source }: DataRecord): boolean {
  const storages = specs.flatMap((spec) =>
    storagesOf(taskStorageSpecOf(spec), spec.task?.container?.mounts),
  );
  return overlapsAny(
    source,
    storages.map(({ path }) => path),
  );
}
