import { isDeepStrictEqual } from "node:util";
import type { SavedImage } from "../../../../gen/skep/SavedImage.ts";
import type { SavedImages } from "../../../../gen/skep/SavedImages.ts";
import { type Reconciler, restAfter } from "../../../../store/reconcile-loop.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { ClusterImageInventory } from "../image-inventory.ts";
import { planImages } from "./plan-images.ts";
import { savedImagesOf } from "./saved-images.ts";

const tables = ["cluster", "node", "service", "release", "secret"];

/**
 * Maintains `Cluster.saved_images`, the list of images to back up, once a backup repository has been set. Has a single
 * key.
 */
export function imageRecorder(): Reconciler {
  const imageInventory = new ClusterImageInventory();
  const keysIn = (view: StoreView) =>
    view.cluster()?.repository || view.cluster()?.savedImages ? [""] : [];
  return {
    name: "saved images",
    keysOf: (event, view) => (tables.includes(event.table) ? keysIn(view) : []),
    allKeys: keysIn,
    reconcile(view, _key, { nowMs }) {
      const isRecorded = isStored(view, planImages({ view, imageInventory, nowMs }));
      // Throttle in proportion to the cost of this pass. A lookup costs a tenth of reading a task.
      const lookups = (view.count("service") + view.count("release")) * view.count("node");
      return {
        changes: isRecorded ? [] : [(tx) => recordImages(tx, nowMs)],
        restMs: restAfter(view.count("task") + lookups / 10),
      };
    },
  };
}

/** Recomputes and stores the list of images to back up. */
export function recordImages(tx: Transaction, nowMs: number): void {
  const images = planImages({ view: tx, imageInventory: new ClusterImageInventory(), nowMs });
  if (!isStored(tx, images)) changeSavedImages(tx, { images });
}

/** Updates the backup state of the images with these ids. */
export function markImages(
  tx: Transaction,
  ids: readonly string[],
  change: Partial<SavedImage>,
): void {
  const images = savedImagesOf(tx).map((image) =>
    ids.includes(image.id) ? { ...image, ...change } : image,
  );
  if (!isStored(tx, images)) changeSavedImages(tx, { images });
}

export function changeSavedImages(tx: Transaction, change: Partial<SavedImages>): void {
  const cluster = tx.cluster();
  if (cluster === undefined) return;
  const savedImages = { images: [], answeredRequests: 0, ...cluster.savedImages, ...change };
  tx.update("cluster", { ...cluster, savedImages });
}

// Ignores order, because a transaction and a view may list services differently.
function isStored(view: StoreView, images: readonly SavedImage[]): boolean {
  const byKey = (all: readonly SavedImage[]) =>
    new Map(all.map((image) => [`${image.reference} ${image.id}`, { ...image }]));
  return isDeepStrictEqual(byKey(images), byKey(savedImagesOf(view)));
}
