import type { DistributionJson } from "../../api/wire/image.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { imageOf as exportedImageOf } from "../export/export-fields.ts";
import { imageLabel, serviceNameOf } from "../names.ts";
import type { StackModel } from "../schema/stack-model.ts";
import { isSameReference } from "../values/image-names.ts";

/** When to ask the registry for the current digest of a tag. */
export const resolveChoices = ["always", "changed", "never"] as const;
/** With "edited", a service keeps its image if that is named as in the file that `exportStack` generates. */
export type ResolveImage = (typeof resolveChoices)[number] | "edited";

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

/** Pure: when the image of each spec is resolved. A service's `pull_policy` narrows "always". */
export function imageChoices(stack: string, { up }: StackModel, given: ResolveImage) {
  const byName = new Map(
    [...(up?.services ?? [])].map(([key, one]) => [serviceNameOf(stack, key), one]),
  );
  return ({ Name }: ServiceSpecJson) =>
    (given === "always" && byName.get(Name)?.resolveImage) || given;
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
  const named =
    current && when === "edited" ? exportedImageOf(current) : current?.Labels[imageLabel];
  if (current && when !== "always" && named === imageOf(spec)) return withImageOf(spec, current);
  return when === "never" ? spec : undefined;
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
