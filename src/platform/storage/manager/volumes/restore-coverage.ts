import type { Volume } from "../../../../gen/skep/Volume.ts";
import {
  isExcludedFromBackups,
  type RestorePolicy,
  restorePolicyIn,
} from "../../../../model/backups/backup-labels.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { consistencyGroupOf, isUnused } from "./consistency-group.ts";
import { directlyLinkedVolumesOf } from "./linked-volumes.ts";
import { placementGroupOf } from "./placement-group.ts";

/**
 * The policy that covers a volume: its own, or else the strictest among the volumes whose restore takes it along. A
 * volume that no service mounts is not covered.
 */
export function restorePolicyOf(view: StoreView, volume: Volume): RestorePolicy | undefined {
  if (isExcludedFromBackups(volume.labels) || isUnused(view, volume)) return undefined;
  const own = restorePolicyIn(volume.labels);
  if (own !== undefined) return own;
  const inherited = directlyLinkedVolumesOf(view, volume, "written").flatMap((other) => {
    const policy = restorePolicyIn(other.labels);
    return policy && consistencyGroupOf(view, other).some(({ id }) => id === volume.id)
      ? policy
      : [];
  });
  if (inherited.length === 0) return undefined;
  return {
    restoreAfterMs: Math.max(...inherited.map(({ restoreAfterMs }) => restoreAfterMs)),
    maxLossMs: Math.min(...inherited.map(({ maxLossMs }) => maxLossMs)),
  };
}

/** The covered volumes that one automatic restore moves together with `volume`, including itself. Sorted by id. */
export function restoreGroupOf(view: StoreView, volume: Volume): Volume[] {
  return placementGroupOf(view, volume).filter(
    (member) => member.home?.nodeId === volume.home?.nodeId && restorePolicyOf(view, member),
  );
}
