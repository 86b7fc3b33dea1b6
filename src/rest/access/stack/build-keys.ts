import { deployerKeyMark as mark } from "../../../api/wire/build.ts";
import type { BuiltImage } from "../../../gen/skep/BuiltImage.ts";
import type { ReleaseStepInput } from "../../../gen/skep/ReleaseStep.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { imageKey } from "../../../model/images/image-key.ts";
import { Deployer } from "./deployer.ts";
import { serviceNeeds } from "./spec-needs.ts";
import { StackNames } from "./stack-names.ts";

// A deploy takes an earlier release's image in place of a build with the same key. The client says which key an image
// has, so a deployer could slip any image into an administrator's next deploy. Its keys are therefore stored with a mark,
// which only deployers look past, and a dry run that asks whether a service can stay as it runs.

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

/** Pure: the images as that dry run sees them. One loses its mark if it runs, and only in services that need no `admin`. */
export function withRunningKeys(
  stack: string,
  known: readonly BuiltImage[],
  services: readonly ServiceSpec[],
): BuiltImage[] {
  const names = new StackNames(new Deployer("", new Set([`deploy=${stack}`]), []), services);
  const isPrivileged = (spec: ServiceSpec) =>
    [...serviceNeeds(spec, names)].some(({ right }) => right === "admin");
  return known.map((image) => {
    const { digest } = imageKey(image.reference);
    const users = services.filter(({ task }) => task?.container?.image.endsWith(`@${digest}`));
    return users.length > 0 && !users.some(isPrivileged) ? withPlainKey(image) : image;
  });
}
