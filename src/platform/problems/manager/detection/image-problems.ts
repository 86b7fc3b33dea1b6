import { lastOfEach } from "../../../../base/lists.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import type { SavedImage } from "../../../../gen/skep/SavedImage.ts";
import { imagesOfSpec } from "../../../../model/images/spec-images.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { savedImagesOf } from "../../../images/manager/saved/saved-images.ts";
import { problemOf, swarmSubject } from "./problem.ts";

/** Reports images that a restore from backup would lack. Omits the error text, which only administrators may see. */
export function imageProblems(view: StoreView): Problem[] {
  const failing = view.cluster()?.repository
    ? savedImagesOf(view).filter((image) => faultOf(image) !== "")
    : [];
  if (failing.length === 0) return [];
  // Ignore lost images that only earlier releases use. They cannot be recovered, so the problem would never clear.
  const inUse = [...view.all("service")].flatMap(({ spec }) => imagesOfSpec(spec?.task));
  const [first, ...more] = failing.filter(
    (image) => image.state !== "IMAGE_LOST" || inUse.includes(image.reference),
  );
  if (first === undefined) return [];
  const which = `image ${shortName(first)}${more.length > 0 ? ` and ${more.length} more` : ""}`;
  const text = `the backup of ${which} is missing or cannot be read: "skep swarm repository show" says why`;
  return [problemOf(swarmSubject, "backup", text, "images")];
}

/** Counts the images that the backup repository should have and does have, with a message for each faulty image. */
export function imageSummary(view: StoreView): { needed: number; saved: number; errors: string[] } {
  const images = lastOfEach(savedImagesOf(view), ({ id }) => id);
  return {
    needed: images.length,
    saved: images.filter(({ state }) => state === "IMAGE_SAVED").length,
    errors: images.flatMap((image) =>
      faultOf(image) === "" ? [] : `image ${shortName(image)} ${faultOf(image)}`,
    ),
  };
}

function faultOf({ state, saveError, readError }: SavedImage): string {
  if (state === "IMAGE_LOST")
    return "is neither on a node nor in the repository: build or load it again";
  if (saveError !== "") return `could not be saved: ${saveError}`;
  return readError === "" ? "" : `could not be read from the repository: ${readError}`;
}

function shortName({ reference }: SavedImage): string {
  return reference.replace(/(sha256:[\da-f]{12})[\da-f]+$/, "$1");
}
