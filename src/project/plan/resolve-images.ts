import { isSameReference } from "../../api/syntax/image-reference.ts";
import { imageLabel } from "../../api/syntax/stack-label.ts";
import type { DistributionJson } from "../../api/wire/image.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { imageOf as exportedImageOf } from "../export/export-fields.ts";
import { serviceNameOf } from "../names.ts";
import type { StackModel } from "../schema/stack-model.ts";
import type { HeldImage } from "./database-images.ts";
import { type DeployedService, plannedDatabaseOf } from "./planned-database.ts";

/** When to ask the registry for the current digest of a tag. */
export const resolveChoices = ["always", "changed", "never"] as const;
/**
 * Adds two internal modes. "edited" keeps the running image if its name is unchanged from the file that `exportStack`
 * generates. "held" is like "changed", but still queries the registry in order to report a newer image.
 */
export type ResolveImage = (typeof resolveChoices)[number] | "edited" | "held";

export interface ImageRequest {
  readonly spec: ServiceSpecJson;
  /** The deployed spec, if any. */
  readonly current: ServiceSpecJson | undefined;
  readonly when: ResolveImage;
}

/** An image that was built for this deployment. */
export interface BuiltImage {
  /** Empty in a dry run if the image has yet to be built. */
  readonly id: string;
  /** The build's cache key. */
  readonly key: string;
  readonly architecture: string;
}

export interface BuiltStack {
  /** A model in which every service has an image name. */
  readonly model: StackModel;
  /** Keyed by the image names in the model. */
  readonly images: ReadonlyMap<string, BuiltImage>;
}

/**
 * Returns a function that gives the resolve mode of a spec. A service's `pull_policy` overrides a requested "always",
 * and "edited" for an image that has changed. Databases without a policy are "held". `present` is the deployed service.
 */
export function imageChoices(stack: string, { up }: StackModel, requested: ResolveImage) {
  // `up` has the settings that only `skep deploy` applies.
  const byName = new Map(
    [...(up?.services ?? [])].map(([key, service]) => [serviceNameOf(stack, key), service]),
  );
  return (spec: ServiceSpecJson, present?: DeployedService): ResolveImage => {
    const service = byName.get(spec.Name);
    if (requested !== "always" && requested !== "edited") return requested;
    const isUnedited = present !== undefined && exportedImageOf(present.Spec) === imageOf(spec);
    if (requested === "edited" && isUnedited) return requested;
    return (
      service?.resolveImage ?? (plannedDatabaseOf(spec, present).IsDatabase ? "held" : "always")
    );
  };
}

/**
 * Returns the spec with its final image, or undefined if that needs a registry lookup. `current` is the deployed spec.
 */
export function withKnownImage(
  spec: ServiceSpecJson,
  current: ServiceSpecJson | undefined,
  when: ResolveImage,
  built: BuiltImage | undefined,
): ServiceSpecJson | undefined {
  if (built !== undefined) {
    // Pin the built image by ID instead of resolving its tag, which another build may already have moved.
    const platforms = built.architecture ? [{ os: "linux", architecture: built.architecture }] : [];
    if (built.id !== "") return withDigest(spec, built.id, platforms);
    // A dry run has built nothing, and must not show the platforms as removed.
    return withImageOf(spec, {
      ...spec,
      TaskTemplate: { ...(current ?? spec).TaskTemplate, ContainerSpec: { Image: imageOf(spec) } },
    });
  }
  if (when === "always" || when === "held") return undefined;
  // The image label has the name from the compose file, before it was pinned to a digest.
  const deployedName =
    current && when === "edited" ? exportedImageOf(current) : current?.Labels[imageLabel];
  if (!current || deployedName !== imageOf(spec)) return when === "never" ? spec : undefined;
  // After `service update --image`, the label names the former image. Correcting only that is no reason for an update.
  const { [imageLabel]: _, ...others } = spec.Labels;
  const label = current.Labels[imageLabel];
  const Labels = label === undefined ? others : { ...others, [imageLabel]: label };
  return withImageOf({ ...spec, Labels }, current);
}

/** Whether the service keeps its image, whatever the registry answers. */
export function isHeld({ spec, current, when }: ImageRequest): boolean {
  if (when !== "held" || current === undefined) return false;
  return runsTag(current, spec) || isSameReference(current.Labels[imageLabel] ?? "", imageOf(spec));
}

/**
 * Returns the spec with its final image, given the registry's response `found`. `isSameImage` is true if the nodes
 * already run that image.
 */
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
  const isFreshlyResolved = pinned !== spec && !found?.RegistryError;
  const hasNewerImage = isFreshlyResolved && !isSameReference(imageOf(pinned), running);
  return {
    spec: withImageOf(spec, current),
    ...(hasNewerImage && { held: { service: spec.Name, tag, running } }),
  };
}

/** Returns `spec` with the image of `pinned`. If the registry did not respond, an unchanged name keeps its digest. */
export function withPinnedImage(
  spec: ServiceSpecJson,
  current: ServiceSpecJson | undefined,
  pinned: ServiceSpecJson,
): ServiceSpecJson {
  if (current?.Labels[imageLabel] !== imageOf(spec)) return withImageOf(spec, pinned);
  const isUnresolved = imageOf(pinned) === imageOf(spec);
  // Docker spells the same image differently, and another spelling would replace all tasks.
  const keepsCurrent = isUnresolved || isSameReference(imageOf(pinned), imageOf(current));
  return withImageOf(spec, keepsCurrent ? current : pinned);
}

/** Sets the digest and the platforms of the image. */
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

function runsTag(current: ServiceSpecJson, desired: ServiceSpecJson): boolean {
  return isSameReference(imageOf(current).replace(/@.*/, ""), imageOf(desired));
}

// Copies the resolved image and its platforms from `source` into `spec`.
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
