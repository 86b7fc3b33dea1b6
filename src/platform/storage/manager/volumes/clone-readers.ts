import { failedPrecondition } from "../../../../base/errors.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { StoreView } from "../../../../store/store-view.ts";

// A copy that a clone reads is neither deleted nor switched to until that clone has ended.

/** A volume that is being filled from one of these copies. */
export function cloneReading(view: StoreView, copyIds: readonly string[]): Volume | undefined {
  return [...view.all("volume")].find(
    ({ transfer }) => transfer?.source && copyIds.includes(transfer.source.copyId),
  );
}

/** Throws FAILED_PRECONDITION while a clone reads one of these copies. */
export function checkNoCloneReads(view: StoreView, copyIds: readonly string[]): void {
  const target = cloneReading(view, copyIds);
  const source = target?.transfer?.source;
  if (!target || !source) return;
  throw failedPrecondition(
    `copy ${source.copyId.slice(0, 12)} of volume ${source.name} is being restored into volume ${target.id}: wait until "skep volume ls --cluster" shows that it has finished`,
  );
}
