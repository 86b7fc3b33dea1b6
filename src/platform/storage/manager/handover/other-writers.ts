import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { describeStorage, overlapsAny } from "../../../../api/syntax/storage-path.ts";
import { type ClusterError, failedPrecondition } from "../../../../base/errors.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { dataOwnerNamed, destinationsInUse } from "../../../../model/managed/records.ts";
import { specName } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { declaredOwnerOf } from "../../../../model/volumes/owner.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  addedStorageUses,
  runSameCommand,
  runSameProgram,
  type StackEdit,
  type StorageUse,
  shortNameOf,
  storagesOverlap,
  storageUsesOf,
} from "./edit.ts";

/**
 * Warns about each service that starts writing to another stack's data. Throws FAILED_PRECONDITION if both stacks are
 * deployments of the same project, and both declare the volume as theirs. `foreign` are the services outside the stack.
 */
export function checkOtherStacks(
  view: StoreView,
  edit: StackEdit,
  foreign: readonly ServiceSpec[],
): string[] {
  const added = addedStorageUses(edit);
  if (added.length === 0) return [];
  const existing = storageUsesOf(edit.before).map(({ path }) => path);
  const foreignUses = storageUsesOf(foreign);
  return added.flatMap((use) => {
    const others = foreignUses.filter((other) => storagesOverlap(view.all("node"), use, other));
    const volumes = view.volumesNamed(use.path.split("/")[0] ?? "");
    const hasUsedBefore =
      overlapsAny(use.path, existing) ||
      volumes.some(({ users }) =>
        users.some((user) => user.hasUsed && user.service === specName(use.spec)),
      );
    const original = hasUsedBefore
      ? undefined
      : others.find((other) => isCopyOfStack(use, edit.after, other, foreign));
    if (original !== undefined) throw duplicateStackError(use, original);
    const prefix = `service ${specName(use.spec)} will write ${describeStorage(use.path)}`;
    const advice = "unless they are meant to share it, give it another name, or mount it read-only";
    const [other] = others;
    if (other !== undefined) {
      const stack = stackOfSpec(other.spec);
      return `${prefix}, which service ${specName(other.spec)}${stack && ` of stack ${stack}`} writes too: ${advice}`;
    }
    const owner = volumes.map(declaredOwnerOf)[0] || edit.stack;
    const isTaken = !hasUsedBefore && isDeclaredByStack(use) && owner !== edit.stack;
    return isTaken ? `${prefix}, which has the data of stack ${owner}: ${advice}` : [];
  });
}

/**
 * Warns if a service starts sharing data with an orphan: a service of the stack that is not in the request. Throws
 * FAILED_PRECONDITION if a release clearly renames the orphan without removing it.
 */
export function checkOrphanWriters(edit: StackEdit): string[] {
  const orphans = storageUsesOf(
    edit.after.filter((spec) => !edit.requested.includes(spec) && spec.replicated?.replicas !== 0),
  );
  // `service run` creates a service with 0 replicas, which replaces nothing.
  const added = addedStorageUses(edit).filter(
    ({ spec }) => edit.isWholeStack || spec.replicated?.replicas !== 0,
  );
  return added.flatMap((use) =>
    orphans
      .filter((orphan) => storagesOverlap([], use, orphan))
      .flatMap((orphan) => {
        const [name, isRenamed] = [specName(orphan.spec), runSameCommand(use, orphan)];
        const prefix = `service ${specName(use.spec)} would write ${describeStorage(use.path)} beside service ${name}`;
        const advice = `if it replaces that one, deploy with --prune, or first run \`skep service rm ${name}\``;
        if (!edit.isWholeStack)
          return isRenamed ? `${prefix}, which runs the same program: ${advice}` : [];
        const message = `${prefix}, which is not in the files and stays: ${advice}`;
        if (!isRenamed) return message;
        throw failedPrecondition(`${message}; to run both, put both into the files`);
      }),
  );
}

/** Warns about a new writer of a volume that another service uses implicitly, because its data was migrated there. */
export function checkImplicitWriters(view: StoreView, edit: StackEdit): string[] {
  const [added, existing] = [addedStorageUses(edit), storageUsesOf(edit.before)];
  if (added.length === 0) return [];
  return edit.after.flatMap((spec) => {
    const service = { id: "", ...dataOwnerNamed(view, specName(spec)), spec };
    const wasMountedExplicitly = (volume: string) =>
      existing.some(
        (use) => specName(use.spec) === specName(spec) && overlapsAny(volume, [use.path]),
      );
    const implicitVolumes = destinationsInUse(view, service).filter(
      ({ name }) => !wasMountedExplicitly(name),
    );
    return implicitVolumes.flatMap(({ name, path }) =>
      added
        .filter((use) => overlapsAny(use.path, [name]))
        .map(
          (use) =>
            `service ${specName(use.spec)} will write volume ${name}, which service ${specName(spec)} still has at ${path}: unless they are meant to share it, choose another volume`,
        ),
    );
  });
}

// Two stacks come from the same project if most service names match. A staging stack may differ by a few services.
function isCopyOfStack(
  use: StorageUse,
  stackSpecs: readonly ServiceSpec[],
  other: StorageUse,
  foreign: readonly ServiceSpec[],
): boolean {
  if (!isDeclaredByStack(use) || !isDeclaredByStack(other) || !overlapsAny(use.path, [other.path]))
    return false;
  const otherNames = foreign
    .filter((spec) => stackOfSpec(spec) === stackOfSpec(other.spec))
    .map(shortNameOf);
  const common = stackSpecs.filter((spec) => otherNames.includes(shortNameOf(spec))).length;
  if (!runSameProgram(use, other) || common === 0) return false;
  const isRenamed = !otherNames.includes(shortNameOf(use.spec)) && runSameCommand(use, other);
  const matching = isRenamed ? common + 1 : common;
  return matching > Math.min(stackSpecs.length, otherNames.length) / 2;
}

// False for an external volume, whose mount has no stack label.
function isDeclaredByStack({ mount, spec }: StorageUse): boolean {
  return mount.volume?.labels[stackLabel] === stackOfSpec(spec);
}

function duplicateStackError({ spec, path }: StorageUse, original: StorageUse): ClusterError {
  const message = `stack ${stackOfSpec(spec)} is a second copy of stack ${stackOfSpec(original.spec)}, and service ${specName(spec)} would write ${describeStorage(path)}, which has the data of service ${specName(original.spec)}; give this copy's volume another \`name\`, or declare it as \`external: true\` to share the data`;
  return failedPrecondition(message);
}
