import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { describeStorage, overlapsAny } from "../../../../api/syntax/storage-path.ts";
import { type ClusterError, failedPrecondition } from "../../../../base/errors.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { dataOwnerNamed, destinationsInUse } from "../../../../model/managed/records.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { declaredOwnerOf } from "../../../../model/volumes/owner.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import {
  areAlike,
  type Edit,
  gainedUses,
  nameOf,
  overlap,
  runSameCommand,
  shortNameOf,
  type Use,
  usesOf,
} from "./edit.ts";

/**
 * Pure: warns of each service that begins to write the data of another stack. Throws FAILED_PRECONDITION
 * if the stacks are copies of one project that both define the volume as their own.
 * `foreign` has the services outside the stack.
 */
export function checkOtherStacks(
  view: StoreView,
  edit: Edit,
  foreign: readonly ServiceSpec[],
): string[] {
  const gained = gainedUses(edit);
  if (gained.length === 0) return [];
  const [had, theirs] = [usesOf(edit.before).map(({ path }) => path), usesOf(foreign)];
  return gained.flatMap((use) => {
    const others = theirs.filter((other) => overlap(view.all("node"), use, other));
    const volumes = view.volumesNamed(use.path.split("/")[0] ?? "");
    const hasRun =
      overlapsAny(use.path, had) ||
      volumes.some(({ users }) =>
        users.some((user) => user.hasUsed && user.service === nameOf(use.spec)),
      );
    const original = hasRun
      ? undefined
      : others.find((other) => isCopyOfStack(use, edit.after, other, foreign));
    if (original !== undefined) throw secondCopy(use, original);
    const start = `service ${nameOf(use.spec)} will write ${describeStorage(use.path)}`;
    const way = "unless they are meant to share it, give it another name, or mount it read-only";
    const [other] = others;
    if (other !== undefined) {
      const stack = stackOfSpec(other.spec);
      return `${start}, which service ${nameOf(other.spec)}${stack && ` of stack ${stack}`} writes too: ${way}`;
    }
    const owner = volumes.map(declaredOwnerOf)[0] || edit.stack;
    const isTaken = !hasRun && isDefined(use) && owner !== edit.stack;
    return isTaken ? `${start}, which has the data of stack ${owner}: ${way}` : [];
  });
}

/**
 * Pure: warns of a new writer beside a service of the stack that the request does not have. Throws FAILED_PRECONDITION
 * if a release has plainly renamed that service, and would not remove it.
 */
export function checkOrphanWriters(edit: Edit): string[] {
  const orphans = usesOf(
    edit.after.filter((spec) => !edit.requested.includes(spec) && spec.replicated?.replicas !== 0),
  );
  // `service run` makes a service without tasks, which replaces nothing.
  const gained = gainedUses(edit).filter(
    ({ spec }) => edit.isWhole || spec.replicated?.replicas !== 0,
  );
  return gained.flatMap((use) =>
    orphans
      .filter((orphan) => overlap([], use, orphan))
      .flatMap((orphan) => {
        const [name, isRenamed] = [nameOf(orphan.spec), runSameCommand(use, orphan)];
        const start = `service ${nameOf(use.spec)} would write ${describeStorage(use.path)} beside service ${name}`;
        const way = `if it replaces that one, deploy with --prune, or first run \`skep service rm ${name}\``;
        if (!edit.isWhole) return isRenamed ? `${start}, which runs the same program: ${way}` : [];
        const message = `${start}, which is not in the files and stays: ${way}`;
        if (!isRenamed) return message;
        throw failedPrecondition(`${message}; to run both, put both into the files`);
      }),
  );
}

/** Pure: warns of a new writer of a volume that another service has without a mount, because its data has moved there. */
export function checkImplicitWriters(view: StoreView, edit: Edit): string[] {
  const [gained, had] = [gainedUses(edit), usesOf(edit.before)];
  return (gained.length > 0 ? edit.after : []).flatMap((spec) =>
    destinationsInUse(view, { id: "", ...dataOwnerNamed(view, nameOf(spec)), spec })
      .filter(
        ({ name }) =>
          !had.some((use) => nameOf(use.spec) === nameOf(spec) && overlapsAny(name, [use.path])),
      )
      .flatMap(({ name, path }) =>
        gained
          .filter((use) => overlapsAny(use.path, [name]))
          .map(
            (use) =>
              `service ${nameOf(use.spec)} will write volume ${name}, which service ${nameOf(spec)} still has at ${path}: unless they are meant to share it, choose another volume`,
          ),
      ),
  );
}

// Two stacks come from one project if most service names agree. Staging may have added, removed or renamed a service.
function isCopyOfStack(
  use: Use,
  own: readonly ServiceSpec[],
  other: Use,
  foreign: readonly ServiceSpec[],
): boolean {
  if (!isDefined(use) || !isDefined(other) || !overlapsAny(use.path, [other.path])) return false;
  const theirs = foreign
    .filter((spec) => stackOfSpec(spec) === stackOfSpec(other.spec))
    .map(shortNameOf);
  const common = own.filter((spec) => theirs.includes(shortNameOf(spec))).length;
  if (!areAlike(use, other) || common === 0) return false;
  const isRenamed = !theirs.includes(shortNameOf(use.spec)) && runSameCommand(use, other);
  return 2 * (common + Number(isRenamed)) > Math.min(own.length, theirs.length);
}

// The mount of an external volume has no label of a stack.
function isDefined({ mount, spec }: Use): boolean {
  return mount.volume?.labels[stackLabel] === stackOfSpec(spec);
}

function secondCopy({ spec, path }: Use, original: Use): ClusterError {
  const message = `stack ${stackOfSpec(spec)} is a second copy of stack ${stackOfSpec(original.spec)}, and service ${nameOf(spec)} would write ${describeStorage(path)}, which has the data of service ${nameOf(original.spec)}; give this copy's volume another \`name\`, or declare it as \`external: true\` to share the data`;
  return failedPrecondition(message);
}
