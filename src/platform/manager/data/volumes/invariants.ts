import { assert } from "../../../../base/assert.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { inventoryOf, isDown } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { tasksAtHome } from "./volume-tasks.ts";

/** What holds for the writes of the volume loop. It logs a violation, writes nothing, and goes on with other volumes. */
export function assertUnaskedChange(view: StoreView, after: Volume): void {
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

/** What holds whoever changes a volume. Tests and simulations assert it after each transaction. */
export function assertVolumeChange(
  view: StoreView,
  after: Volume,
  before?: Volume,
  { isOneWrite = false } = {},
): void {
  const { id, home } = after;
  const holds = (condition: boolean, rule: string) => assert(condition, `volume ${id}: ${rule}`);
  const leaving = [...after.discardedCopyIds, ...after.replaced.map(({ copyId }) => copyId)];
  holds(!home || !leaving.includes(home.copyId), "the valid copy is neither set aside nor deleted");
  if (before === undefined) return;
  const { home: old, transfer } = before;

  if (!old?.copyId) return;
  if (old.copyId === home?.copyId) {
    const isMonotonic = (home.generation ?? 0) >= (old.generation ?? 0);
    holds(
      isMonotonic || transfer?.copyId === old.copyId,
      "only the user accepts an older state of a copy",
    );
    return;
  }
  const oldNode = view.get("node", old.nodeId);
  if (home === null) {
    const isRemoved = inventoryOf(oldNode)?.removedCopyIds.includes(old.copyId) === true;
    holds(isRemoved || after.users.length === 0, "a service's valid copy is never forgotten");
    return;
  }
  // A restore needs no last pass, so one transaction may both begin and end its final stage.
  const isFinal =
    transfer?.stage === "STAGE_FINAL" || (!isOneWrite && transfer?.kind !== "TRANSFER_MOVE");
  holds(
    isFinal && transfer?.copyId === home.copyId,
    "only the end of a transfer makes another copy the valid one",
  );
  holds(leaving.includes(old.copyId), "a replaced copy is set aside");
  holds(
    isDown(oldNode) ? transfer?.kind !== "TRANSFER_MOVE" : tasksAtHome(view, before).length === 0,
    "a copy is replaced only when its tasks have ended, or the user has given up its node",
  );
}
