import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { pinImage, withDigest } from "../../cli/service/pin-image.ts";
import type { Session } from "../../cli/session.ts";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import { imageOf as exportedImageOf } from "../export/export-fields.ts";
import { imageLabel } from "../names.ts";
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

/**
 * Replaces the tags of images in `specs` by digests, like `docker stack deploy --resolve-image`. A service whose image
 * has the same name as before keeps its digest with "changed" and "never", and when the registry does not answer. Each
 * image is resolved only once, so that services with the same image get the same digest. `services` are the existing
 * ones. The images whose registry has failed are added to `unchecked`.
 */
export async function resolveImages(
  session: Session,
  specs: readonly ServiceSpecJson[],
  services: readonly ServiceJson[],
  choice: ResolveImage | ((spec: ServiceSpecJson) => ResolveImage),
  built: ReadonlyMap<string, BuiltImage> = new Map(),
  unchecked = new Set<string>(),
): Promise<ServiceSpecJson[]> {
  const resolved: ServiceSpecJson[] = [];
  const pinnedSpecs = new Map<string, ServiceSpecJson>();
  for (const spec of specs) {
    const current = services.find((service) => service.Spec.Name === spec.Name)?.Spec;
    const image = imageOf(spec);
    const own = built.get(image);
    if (own !== undefined) {
      // The tag is not asked for, because another build may have moved it already.
      const platforms = own.architecture ? [{ os: "linux", architecture: own.architecture }] : [];
      resolved.push(own.id === "" ? spec : withDigest(spec, own.id, platforms));
      continue;
    }
    const when = typeof choice === "string" ? choice : choice(spec);
    if (when === "edited" && current !== undefined && exportedImageOf(current) === image) {
      resolved.push(withImageOf(spec, current));
      continue;
    }
    const isSame = current !== undefined && current.Labels[imageLabel] === image;
    if (when === "never" || (when === "changed" && isSame)) {
      resolved.push(isSame ? withImageOf(spec, current) : spec);
      continue;
    }
    const earlier = pinnedSpecs.get(image);
    const pinned =
      earlier === undefined
        ? await pinImage(session, spec, await registryAuthHeaders(image), () =>
            unchecked.add(image),
          )
        : withImageOf(spec, earlier);
    pinnedSpecs.set(image, pinned);
    // Docker spells the same image differently, and another spelling would replace all tasks.
    const isKept =
      isSame && (imageOf(pinned) === image || isSameReference(imageOf(pinned), imageOf(current)));
    resolved.push(isKept ? withImageOf(spec, current) : pinned);
  }
  return resolved;
}

function imageOf({ TaskTemplate }: ServiceSpecJson): string {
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
