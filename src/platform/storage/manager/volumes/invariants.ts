import { assert } from "../../../../base/assert.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { inventoryOf, isDown } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { tasksAtHome } from "./volume-tasks.ts";

/** Invariants for changes that the reconciler makes on its own. On a violation, it logs and skips that volume. */
export function assertAutomaticChange(view: StoreView, after: Volume): void {
  const before = view.get("volume", after.id);
  assertVolumeChange(view, after, before, { isOneWrite: true });
  const { discardedCopyIds, replaced, transfer } = before ?? after;
  const deletable = [
    ...discardedCopyIds,
    ...replaced.flatMap(({ copyId, expires }) => (expires ? copyId : [])),
    ...(transfer && transfer.kind !== "TRANSFER_USE" ? [transfer.copyId] : []),
  ];
  assert(
    after.discardedCopyIds.every((copyId) => deletable.includes(copyId)),
    `volume ${after.id}: only a copy that a transfer has left behind is deleted unasked`,
  );
}

/**
 * Invariants for every change to a volume. Tests and simulations assert them after each transaction. `isOneWrite` means
 * that a single write, rather than a whole transaction, separates `before` from `after`.
 */
export function assertVolumeChange(
  view: StoreView,
  after: Volume,
  before?: Volume,
  { isOneWrite = false } = {},
): void {
  const { id, home } = after;
  const check = (condition: boolean, rule: string) => assert(condition, `volume ${id}: ${rule}`);
  const retiredIds = [...after.discardedCopyIds, ...after.replaced.map(({ copyId }) => copyId)];
  check(
    !home || !retiredIds.includes(home.copyId),
    "the valid copy is neither set aside nor deleted",
  );
  if (before === undefined) return;
  const { home: oldHome, transfer } = before;

  if (!oldHome?.copyId) return;
  if (oldHome.copyId === home?.copyId) {
    const isMonotonic = (home.generation ?? 0) >= (oldHome.generation ?? 0);
    check(
      isMonotonic || transfer?.copyId === oldHome.copyId,
      "only the user accepts an older state of a copy",
    );
    return;
  }
  const oldNode = view.get("node", oldHome.nodeId);
  if (home === null) {
    const isRemoved = inventoryOf(oldNode)?.removedCopyIds.includes(oldHome.copyId) === true;
    check(isRemoved || after.users.length === 0, "a service's valid copy is never forgotten");
    return;
  }
  // A restore needs no final rsync pass, so one transaction may both start and finish its final stage.
  const isFinal =
    transfer?.stage === "STAGE_FINAL" || (!isOneWrite && transfer?.kind !== "TRANSFER_MOVE");
  check(
    isFinal && transfer?.copyId === home.copyId,
    "only the end of a transfer makes another copy the valid one",
  );
  check(retiredIds.includes(oldHome.copyId), "a replaced copy is set aside");
  check(
    isDown(oldNode) ? transfer?.kind !== "TRANSFER_MOVE" : tasksAtHome(view, before).length === 0,
    "a copy is replaced only when its tasks have ended, or the user has given up its node",
  );
}
