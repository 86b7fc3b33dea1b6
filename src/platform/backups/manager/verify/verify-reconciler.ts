import type { Reconciler } from "../../../../store/reconcile-loop.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { withVerifyResult } from "./verification.ts";

/** Records the results of `volume verify`. Keyed by volume id. */
export const verifyReconciler: Reconciler = {
  name: "verify",
  keysOf(event, view) {
    if (event.table === "volume")
      return event.object.backups?.verification?.run ? [event.object.id] : [];
    return event.table === "node" || event.table === "cluster" ? verifyingVolumeIds(view) : [];
  },
  allKeys: verifyingVolumeIds,
  reconcile(view, key, { nowMs }) {
    const volume = view.get("volume", key);
    const ended = volume && withVerifyResult(view, volume, nowMs);
    return { changes: ended ? [(tx) => tx.update("volume", ended)] : [] };
  },
};

function verifyingVolumeIds(view: StoreView): string[] {
  return [...view.all("volume")].flatMap(({ id, backups }) =>
    backups?.verification?.run ? id : [],
  );
}
