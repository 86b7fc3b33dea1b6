import { preserves } from "../../../../api/syntax/project-files/marks.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { type FileMount, fileMountsOf } from "../../../../model/managed/file-mounts.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { isGlobal, isGlobalJob } from "../../../../model/service-mode.ts";
import { hasDataOnSeveralNodes } from "../../../../model/volumes/sharing.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { fileObstaclesOf, isWritten } from "../../model/file-obstacles.ts";

/** The specs of a stack's services before and after an edit. */
interface SpecEdit {
  readonly before: readonly ServiceSpec[];
  readonly after: readonly ServiceSpec[];
  /** Otherwise the edit may be one step of several, and what it does to other services proves nothing. */
  readonly isWholeStack: boolean;
}

/**
 * Throws FAILED_PRECONDITION if the edit would give a task its own copy of a shared project file that has been written.
 * What is split already does not count.
 */
export function checkSharedFiles(view: StoreView, edit: SpecEdit): void {
  const existing = fileObstaclesOf(view, edit.before);
  for (const { mount, others, text } of fileObstaclesOf(view, edit.after)) {
    const isOld = existing.some(
      (old) =>
        old.mount.service === mount.service &&
        old.mount.sharedKey === mount.sharedKey &&
        others.every((name) => old.others.includes(name)),
    );
    if (isOld || mayBeSplit(view, edit, mount)) continue;
    if (edit.isWholeStack || others.length === 0)
      throw failedPrecondition(
        `service ${mount.service} would not see what tasks write to ${mount.path}: ${text}`,
      );
  }
  if (edit.isWholeStack) checkSkipped(view, edit);
}

function mayBeSplit(view: StoreView, { before, after }: SpecEdit, mount: FileMount): boolean {
  const mountsIn = (specs: readonly ServiceSpec[]) =>
    specs.flatMap(fileMountsOf).filter(({ sharedKey }) => sharedKey === mount.sharedKey);
  // A global service that has the file to itself has never had one valid copy.
  const isPerNode = isGlobal(mount) || isGlobalJob(mount);
  if (isPerNode && mountsIn(after).every(({ service }) => service === mount.service)) return true;
  // After a stack's removal, only the copies tell how its services ran.
  const name = `${stackOfSpec(mount.spec)}_${mount.sharedKey}`;
  return mountsIn(before).length === 0 && hasDataOnSeveralNodes(view, name);
}

// A service that replaces the file gets a new one in the volume, while one that is skipped goes on with the old one.
function checkSkipped(view: StoreView, { before, after }: SpecEdit): void {
  const [earlier, mounts] = [before.flatMap(fileMountsOf), after.flatMap(fileMountsOf)];
  for (const mount of mounts) {
    const { spec, service, path, secretId, sharedKey } = mount;
    const isEdited = !earlier.some((old) => old.service === service && old.secretId === secretId);
    if (!isEdited || preserves(spec.task?.container?.labels, path)) continue;
    const skipped = mounts.find(
      (other) => other.sharedKey === sharedKey && other.secretId !== secretId,
    );
    if (skipped && isWritten(view, mount))
      throw failedPrecondition(
        `service ${service} would replace ${path}, while service ${skipped.service} goes on with the old file; deploy both together`,
      );
  }
}
