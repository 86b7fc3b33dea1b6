import { assert } from "../../../../base/assert.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { inventoryOf, isDown } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { tasksAtHome } from "./volume-tasks.ts";

/**
 * Asserts what must hold of each change that the volume loop makes. `view` has the state before it. A violation
 * is a bug: the change is not written, and the loop logs the error and goes on with the other volumes.
 */
export function assertVolumeChange(view: StoreView, after: Volume): void {
  const { id, home } = after;
  const holds = (condition: boolean, rule: string) => assert(condition, `volume ${id}: ${rule}`);
  const leaving = [...after.discardedCopyIds, ...after.replaced.map(({ copyId }) => copyId)];
  holds(!home || !leaving.includes(home.copyId), "the valid copy is neither set aside nor deleted");
  const before = view.get("volume", id);
  if (before === undefined) return;
  const { home: old, transfer } = before;

  const deletable = [
    ...before.discardedCopyIds,
    ...before.replaced.flatMap(({ copyId, expires }) => (expires ? copyId : [])),
    ...(transfer && transfer.kind !== "TRANSFER_USE" ? [transfer.copyId] : []),
  ];
  holds(
    after.discardedCopyIds.every((copyId) => deletable.includes(copyId)),
    "only a copy that a transfer has left behind is deleted unasked",
  );

  if (!old?.copyId) return;
  if (old.copyId === home?.copyId) {
    const isKept = (home.generation ?? 0) >= (old.generation ?? 0);
    holds(
      isKept || transfer?.copyId === old.copyId,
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
  holds(
    transfer?.stage === "STAGE_FINAL" && transfer.copyId === home.copyId,
    "only the end of a transfer makes another copy the valid one",
  );
  holds(leaving.includes(old.copyId), "a replaced copy is set aside");
  holds(
    isDown(oldNode) ? transfer?.kind !== "TRANSFER_MOVE" : tasksAtHome(view, before).length === 0,
    "a copy is replaced only when its tasks have ended, or the user has given up its node",
  );
}
