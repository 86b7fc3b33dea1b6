import type { BuiltImage } from "../../../gen/skep/BuiltImage.ts";
import type { ReleaseStepInput } from "../../../gen/skep/ReleaseStep.ts";

// A deploy takes an earlier release's image in place of a build with the same key. The client says which key an image
// has, so a deployer could slip any image into an administrator's next deploy. Its keys are therefore stored with a mark,
// which only deployers look past.

const mark = "deployer:";

/** Pure: a deployer's step as it is stored. `known` are the images of the stack's releases, as they are stored. */
export function withMarkedKey(
  step: ReleaseStepInput,
  known: readonly BuiltImage[],
): ReleaseStepInput {
  const { buildKey = "", spec } = step;
  const isKnown = known.some(
    ({ key, reference }) => key === buildKey && reference === spec?.task?.container?.image,
  );
  return buildKey === "" || isKnown ? step : { ...step, buildKey: mark + buildKey };
}

/** Pure: an image as a deployer's build sees it. */
export function withPlainKey(image: BuiltImage): BuiltImage {
  return image.key.startsWith(mark) ? { ...image, key: image.key.slice(mark.length) } : image;
}
