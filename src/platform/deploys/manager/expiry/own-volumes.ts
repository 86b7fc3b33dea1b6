import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { lastOfEach } from "../../../../base/lists.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { StackExpiry } from "../../../../gen/skep/StackExpiry.ts";
import type { VolumeInfo } from "../../../../gen/skep/VolumeInfo.ts";
import { copiesOf } from "../../../../model/volumes/copies.ts";
import { declaredOwnerOf } from "../../../../model/volumes/owner.ts";
import { volumeNameMatchersOf } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { listVolumes } from "../../../storage/manager/volumes/list-volumes.ts";
import { mayHaveNewerWrites } from "../../../storage/manager/volumes/newer-writes.ts";

/** The volumes to delete with a stack: those that it declared, unless they predate it, are external, or are shared. */
export function volumesOwnedByStack(view: StoreView, expiry: StackExpiry): VolumeInfo[] {
  const { id: stack, keptVolumes: volumesToRetain, lifetimeMs } = expiry;
  // The labels of a volume's copy on a node show which stack created it, or "" if the stack adopted it. Adopted volumes
  // are deleted by `stack rm --volumes` (no lifetime), but not by expiry.
  const allowedCreators = lifetimeMs === 0 ? [stack, ""] : [stack];
  const isExternal = ({ name, policy }: VolumeInfo) =>
    policy === "external" || view.cluster()?.externalVolumes?.names.includes(name);
  const hasAllowedCreator = ({ name }: VolumeInfo) =>
    copiesOf(view.all("node"), name).every(({ copy }) =>
      allowedCreators.includes(declaredOwnerOf(copy)),
    );
  const isOnlyUsedByStack = ({ name }: VolumeInfo) =>
    view
      .volumesNamed(name)
      .every(({ users }) => users.every(({ service }) => service.startsWith(`${stack}_`)));
  const isOwned = (volume: VolumeInfo): boolean =>
    declaredOwnerOf(volume) === stack &&
    !isExternal(volume) &&
    !volumesToRetain.includes(volume.name) &&
    hasAllowedCreator(volume) &&
    isOnlyUsedByStack(volume);
  return lastOfEach(listVolumes(view), ({ id }) => id).filter(isOwned);
}

/** The existing volumes that could later be mistaken for a new stack's own. */
export function earlierVolumes(view: StoreView, stack: string): string[] {
  // An expiry has deleted such a volume, except for a copy that no expiry deletes.
  const hasExpired = ({ id }: VolumeInfo) => {
    const volume = view.get("volume", id);
    return volume?.home === null && volume.replaced.some(mayHaveNewerWrites);
  };
  return listVolumes(view)
    .filter((volume) => declaredOwnerOf(volume) === stack || volume.name.startsWith(`${stack}_`))
    .filter((volume) => !hasExpired(volume))
    .map(({ name }) => name);
}

/** The existing volumes that the specs mount, but that belong to someone else or are only mounted as external. */
export function borrowedVolumes(
  view: StoreView,
  stack: string,
  specs: readonly ServiceSpec[],
): string[] {
  const mounts = volumeMountsOf(stack, specs);
  return listVolumes(view).flatMap((volume) => {
    const matchingMounts = mounts.filter(({ matches }) => matches(volume.name));
    const isOwned =
      declaredOwnerOf(volume) === stack && matchingMounts.some(({ declares }) => declares);
    return matchingMounts.length === 0 || isOwned ? [] : volume.name;
  });
}

/**
 * For each named volume mount, a matcher for its (possibly templated) name, and whether the stack declares the volume.
 */
export function volumeMountsOf(
  stack: string,
  specs: readonly ServiceSpec[],
): { matches(name: string): boolean; declares: boolean }[] {
  return specs.flatMap((spec) =>
    (spec.task?.container?.mounts ?? [])
      .filter(({ type, source }) => type === "VOLUME" && source !== "")
      .map(({ source, volume }) => {
        const matcherFor = volumeNameMatchersOf({ id: "", spec });
        return { matches: matcherFor(source), declares: volume?.labels[stackLabel] === stack };
      }),
  );
}
