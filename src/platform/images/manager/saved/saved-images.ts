import type { SavedImage } from "../../../../gen/skep/SavedImage.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** The images that the cluster has recorded as needing a backup. */
export function savedImagesOf(view: Pick<StoreView, "all">): readonly SavedImage[] {
  const [cluster] = view.all("cluster");
  return cluster?.savedImages?.images ?? [];
}
