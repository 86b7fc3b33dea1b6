import { managedPathIn } from "../../../../api/syntax/managed-volume.ts";
import { folderLabelsIn } from "../../../../api/syntax/project-files/marks.ts";
import { hostPathOf } from "../../../../api/syntax/storage-path.ts";
import type { VolumeCopy } from "../../../../gen/skep/VolumeCopy.ts";
import { hasVisibleFilesAt, pathReportOf } from "../../../../model/host-paths/path-reports.ts";
import type { DataRecord } from "../../../../model/managed/records.ts";
import { volumePolicyOf } from "../../../../model/mounts/volume-policy.ts";
import { copiesOf } from "../../../../model/volumes/copies.ts";
import { mountsVolume } from "../../../../model/volumes/planned-mounts.ts";
import { currentUsersOf } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * What the nodes have reported of a volume or host path:
 * - files: it has some.
 * - unseen: it is in use or has been, but nodes do not look into it, as with a share or a plugin's volume.
 * - none: no node has reported any files. A cache and a tmpfs count as empty.
 */
export type Contents = "files" | "unseen" | "none";

export function contentsOf(
  view: StoreView,
  { source, folder }: Pick<DataRecord, "source" | "folder">,
): Contents {
  if (hostPathOf(source) !== undefined) {
    const nodes = folder ? [view.get("node", folder.nodeId)] : [...view.all("node")];
    if (nodes.some((node) => hasVisibleFilesAt(node, source))) return "files";
    // A node reports a path only while a service mounts it.
    return folder && nodes.some((node) => node && !pathReportOf(node, source)) ? "unseen" : "none";
  }
  const copies = keptCopiesOf(view, volumeNameOf(source)).filter(
    ({ labels, storage }) => volumePolicyOf(labels) !== "cache" && storage?.place !== "tmpfs",
  );
  if (copies.some(hasFiles)) return "files";
  return copies.some(({ state }) => state === "COPY_EXTERNAL") ? "unseen" : "none";
}

/** Whether the record names a plain volume that is new or has no files. */
export function isEmptyVolume(view: StoreView, { source, location = source }: DataRecord): boolean {
  return (
    volumeNameOf(source) !== "" && location === source && contentsOf(view, { source }) === "none"
  );
}

/** Whether deploys keep files of the project in the volume, so that its files need not be a task's. */
export function hasProjectFiles(view: StoreView, name: string): boolean {
  const labelled = [...view.volumesNamed(name), ...keptCopiesOf(view, name)];
  return labelled.some(({ labels }) => folderLabelsIn(labels).kind === "volume-with-files");
}

/** Whether a volume has files, or is receiving some, that no service has written: from a restore, a copy or Docker. */
export function isFilledInAdvance(view: StoreView, source: string): boolean {
  const name = volumeNameOf(source);
  const volumes = view.volumesNamed(name);
  const isUsed =
    volumes.some(({ users }) => users.some(({ hasUsed }) => hasUsed)) ||
    [...view.all("service")].some((service) => mountsVolume(service, name));
  const isFilled = contentsOf(view, { source }) === "files" || volumes.some((one) => one.transfer);
  return name !== "" && isFilled && !isUsed;
}

/** Whether a node has the volume, or a task is about to create it. */
export function volumeExists(view: StoreView, name: string): boolean {
  return (
    view
      .volumesNamed(name)
      .some((volume) => volume.home || volume.transfer || currentUsersOf(volume).length > 0) ||
    keptCopiesOf(view, name).length > 0
  );
}

/** The volume of a storage path; "" for a host path. */
export function volumeNameOf(source: string): string {
  return source.split("/")[0] ?? "";
}

// An anonymous volume begins with the files of its image, which are no data.
function hasFiles({ state, isEmpty, labels, hasWrites = false }: VolumeCopy): boolean {
  return state === "COPY_ACTIVE" && !isEmpty && (hasWrites || managedPathIn(labels) === undefined);
}

function keptCopiesOf(view: StoreView, name: string): VolumeCopy[] {
  const discarded = view.volumesNamed(name).flatMap(({ discardedCopyIds }) => discardedCopyIds);
  return copiesOf(view.all("node"), name).flatMap(({ copy }) =>
    discarded.includes(copy.id) ? [] : copy,
  );
}
