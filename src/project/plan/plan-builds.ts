import { isDeepStrictEqual } from "node:util";
import { dnsSafeKey } from "../../api/syntax/dns-safe-key.ts";
import { isSameReference } from "../../api/syntax/image-reference.ts";
import { invalidArgument } from "../../base/errors.ts";
import { serviceOfContext } from "../schema/check-build.ts";
import type { BuildFields } from "../schema/decode-service.ts";
import type { StackModel, StackService } from "../schema/stack-model.ts";

/** One build, shared by all services with identical build settings. */
export interface PlannedBuild {
  readonly services: string[];
  /** The names by which the services use the image. */
  readonly images: string[];
  readonly settings: BuildFields;
}

/** Gives every service an image name, and removes build-only secrets so that they are not created in the cluster. */
export function withImageNames(stack: string, model: StackModel): StackModel {
  const services = model.services.map((service) => ({
    ...service,
    fields: { ...service.fields, image: imageNameOf(stack, service) },
  }));
  const sources = (lists: readonly (readonly { source?: string }[] | undefined)[]) =>
    lists.flatMap((list) => (list ?? []).map(({ source }) => source));
  const buildSecrets = sources(services.map(({ build }) => build?.secrets));
  const taskSecrets = sources(services.map(({ fields }) => fields.secrets));
  const secrets = Object.entries(model.secrets).filter(
    ([key]) => !buildSecrets.includes(key) || taskSecrets.includes(key),
  );
  return { ...model, services, secrets: Object.fromEntries(secrets) };
}

/** For an additional build context "service:KEY", the name of that service in the model. */
export function baseServiceOf(stack: string, context: string): string | undefined {
  const key = serviceOfContext(context);
  return key === undefined ? undefined : dnsSafeKey(stack, key);
}

/** Whether the service's build produces an image with this name. */
export function isBuilderOf(stack: string, service: StackService, image: string): boolean {
  const names = service.build ? [imageNameOf(stack, service), ...(service.build.tags ?? [])] : [];
  return names.some((name) => isSameReference(name, image));
}

/**
 * Adds to `chosen`, transitively, the services of `fullModel` that build an image which they run or use as a base.
 * `bases` maps each service to the images that its Dockerfile refers to.
 */
export function withBuilders(
  stack: string,
  chosen: readonly StackService[],
  fullModel: StackModel,
  bases: ReadonlyMap<string, readonly string[]> = new Map(),
): StackService[] {
  const services = [...chosen];
  const chosenNames = new Set(chosen.map(({ name }) => name));
  const others = new Set(fullModel.services.filter(({ name }) => !chosenNames.has(name)));
  // The loop also visits the services that it appends.
  for (const { name, fields, build } of services) {
    const contexts = Object.values(build?.additional_contexts ?? {}).map((context) =>
      baseServiceOf(stack, context),
    );
    const images = build ? (bases.get(name) ?? []) : [fields.image ?? ""];
    const isNeeded = (other: StackService) =>
      contexts.includes(other.name) || images.some((image) => isBuilderOf(stack, other, image));
    for (const other of others.values().filter(isNeeded)) {
      others.delete(other);
      services.push(other);
    }
  }
  return services;
}

/**
 * The builds that the model's services need; see `withBuilders`. Throws INVALID_ARGUMENT if different builds would
 * make the same image.
 */
export function planBuilds(
  stack: string,
  model: StackModel,
  fullModel = model,
  bases?: ReadonlyMap<string, readonly string[]>,
): PlannedBuild[] {
  const services = withBuilders(stack, model.services, fullModel, bases);
  const builds: PlannedBuild[] = [];
  for (const service of services) {
    const { name, build: settings } = service;
    if (settings === undefined) continue;
    const image = imageNameOf(stack, service);
    const same = builds.find((build) => isDeepStrictEqual(build.settings, settings));
    const conflicting = builds.find(
      (build) =>
        build !== same && build.images.some((candidate) => isSameReference(candidate, image)),
    );
    if (conflicting !== undefined) {
      const message = `services ${conflicting.services[0]} and ${name} both build the image ${image}, with other settings; give one another image, or no build`;
      throw invalidArgument(message);
    }
    if (same === undefined) builds.push({ services: [name], images: [image], settings });
    else {
      same.services.push(name);
      same.images.push(image);
    }
  }
  return builds;
}

/** Image names may have ".", "_", "__" or dashes between words. This matches any other run of separators. */
const invalidSeparators = /[._-]*\.[._-]+|[._-]+\.|_+-[_-]*|-+_[_-]*|___+/g;

/** The service's `image`, or "STACK-SERVICE" as in Compose, without separator sequences that image names forbid. */
export function imageNameOf(
  stack: string,
  { name, fields }: Pick<StackService, "name" | "fields">,
): string {
  const defaultName = `${stack}-${name}`.toLowerCase().replace(invalidSeparators, "-");
  return fields.image ?? defaultName.replace(/[._-]+$/, "");
}
