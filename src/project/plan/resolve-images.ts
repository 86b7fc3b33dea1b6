import { imageLabel } from "../../api/syntax/stack-label.ts";
import type { DistributionJson } from "../../api/wire/image.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { imageOf as exportedImageOf } from "../export/export-fields.ts";
import { serviceNameOf } from "../names.ts";
import type { StackModel } from "../schema/stack-model.ts";
import { isSameReference } from "../values/image-names.ts";
import { type HeldImage, isDatabaseSpec } from "./database-images.ts";

/** When to ask the registry for the current digest of a tag. */
export const resolveChoices = ["always", "changed", "never"] as const;
/**
 * With "edited", a service keeps its image if that is named as in the file that `exportStack` generates. "held" is like
 * "changed", but asks the registry in order to report a newer image.
 */
export type ResolveImage = (typeof resolveChoices)[number] | "edited" | "held";

export interface ImageRequest {
  readonly spec: ServiceSpecJson;
  /** The spec that runs. */
  readonly current: ServiceSpecJson | undefined;
  readonly when: ResolveImage;
}

/** An image that was built for this deployment. */
export interface BuiltImage {
  /** "" in a dry run, if it would have to be built. */
  readonly id: string;
  readonly key: string;
  readonly architecture: string;
}

export interface BuiltStack {
  /** Each of its services has an image. */
  readonly model: StackModel;
  /** By the names of images in the model. */
  readonly images: ReadonlyMap<string, BuiltImage>;
}

/** Pure: when the image of each spec is resolved. A service's `pull_policy` narrows "always"; without one, a database is held. */
export function imageChoices(stack: string, { up }: StackModel, given: ResolveImage) {
  const byName = new Map(
    [...(up?.services ?? [])].map(([key, one]) => [serviceNameOf(stack, key), one]),
  );
  return (spec: ServiceSpecJson): ResolveImage => {
    const service = byName.get(spec.Name);
    if (given !== "always" || service === undefined) return given;
    return service.resolveImage ?? (isDatabaseSpec(spec) ? "held" : "always");
  };
}

/** Pure: the spec with its final image, or undefined if the registry must be asked. `current` is the spec that runs. */
export function withKnownImage(
  spec: ServiceSpecJson,
  current: ServiceSpecJson | undefined,
  when: ResolveImage,
  own: BuiltImage | undefined,
): ServiceSpecJson | undefined {
  if (own !== undefined) {
    // The tag is not asked for, because another build may have moved it already.
    const platforms = own.architecture ? [{ os: "linux", architecture: own.architecture }] : [];
    if (own.id !== "") return withDigest(spec, own.id, platforms);
    // A dry run has built nothing, and must not show the platforms as removed.
    return withImageOf(spec, {
      ...spec,
      TaskTemplate: { ...(current ?? spec).TaskTemplate, ContainerSpec: { Image: imageOf(spec) } },
    });
  }
  if (when === "always" || when === "held") return undefined;
  const named =
    current && when === "edited" ? exportedImageOf(current) : current?.Labels[imageLabel];
  if (current && named === imageOf(spec)) return withImageOf(spec, current);
  return when === "never" ? spec : undefined;
}

/** Pure: whether the service keeps its image, whatever the registry answers. */
export function isHeld({ spec, current, when }: ImageRequest): boolean {
  if (when !== "held" || current === undefined) return false;
  return runsTag(current, spec) || isSameReference(current.Labels[imageLabel] ?? "", imageOf(spec));
}

/** Pure: the spec with its final image. `isSameImage` says that the nodes already run what the registry has `found`. */
export function chooseImage(
  request: ImageRequest,
  found: DistributionJson | undefined,
  isSameImage: boolean,
): { readonly spec: ServiceSpecJson; readonly held?: HeldImage } {
  const { spec, current } = request;
  const tag = imageOf(spec);
  const pinned =
    found && !tag.includes("@") ? withDigest(spec, found.Descriptor.digest, found.Platforms) : spec;
  if (current && isSameImage && runsTag(current, spec)) return { spec: withImageOf(spec, current) };
  if (!current || !isHeld(request)) return { spec: withPinnedImage(spec, current, pinned) };
  const running = imageOf(current);
  const hasOther =
    pinned !== spec && !found?.RegistryError && !isSameReference(imageOf(pinned), running);
  return {
    spec: withImageOf(spec, current),
    ...(hasOther && { held: { service: spec.Name, tag, running } }),
  };
}

/** Pure: the spec with the image of `pinned`. If the registry has not answered, an unchanged name keeps its digest. */
export function withPinnedImage(
  spec: ServiceSpecJson,
  current: ServiceSpecJson | undefined,
  pinned: ServiceSpecJson,
): ServiceSpecJson {
  // Docker spells the same image differently, and another spelling would replace all tasks.
  const isKept =
    current?.Labels[imageLabel] === imageOf(spec) &&
    (imageOf(pinned) === imageOf(spec) || isSameReference(imageOf(pinned), imageOf(current)));
  return withImageOf(spec, isKept ? current : pinned);
}

/** Pure: sets the digest and the platforms of the image. */
export function withDigest(
  spec: ServiceSpecJson,
  digest: string,
  platforms: DistributionJson["Platforms"],
): ServiceSpecJson {
  const pinned = structuredClone(spec);
  const task = pinned.TaskTemplate;
  task.ContainerSpec = { ...task.ContainerSpec, Image: `${task.ContainerSpec?.Image}@${digest}` };
  if (platforms.length > 0) {
    task.Placement = {
      ...task.Placement,
      Platforms: platforms.map(({ os, architecture }) => ({ OS: os, Architecture: architecture })),
    };
  }
  return pinned;
}

export function imageOf({ TaskTemplate }: ServiceSpecJson): string {
  return TaskTemplate.ContainerSpec?.Image ?? "";
}

function runsTag(current: ServiceSpecJson, wanted: ServiceSpecJson): boolean {
  return isSameReference(imageOf(current).replace(/@.*/, ""), imageOf(wanted));
}

// Pure: returns `spec` with the resolved image and its platforms of `source`.
function withImageOf(spec: ServiceSpecJson, source: ServiceSpecJson): ServiceSpecJson {
  const { TaskTemplate } = spec;
  const Image = imageOf(source);
  const Platforms = source.TaskTemplate.Placement?.Platforms;
  return {
    ...spec,
    TaskTemplate: {
      ...TaskTemplate,
      ContainerSpec: { ...TaskTemplate.ContainerSpec, Image },
      ...(Platforms === undefined ? {} : { Placement: { ...TaskTemplate.Placement, Platforms } }),
    },
  };
}
