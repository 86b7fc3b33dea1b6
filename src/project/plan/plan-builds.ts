import { isDeepStrictEqual } from "node:util";
import { fittedKey } from "../../api/syntax/fitted-key.ts";
import { invalidArgument } from "../../base/errors.ts";
import { serviceOfContext } from "../schema/check-build.ts";
import type { BuildFields } from "../schema/decode-service.ts";
import type { StackModel, StackService } from "../schema/stack-model.ts";
import { isSameReference } from "../values/image-names.ts";

/** One build, for all services whose settings are the same. */
export interface PlannedBuild {
  readonly services: string[];
  /** The names by which the services use the image. */
  readonly images: string[];
  readonly settings: BuildFields;
}

/** Pure: the model in which each service has an image. Secrets that only builds use stay out of the cluster. */
export function withImageNames(stack: string, model: StackModel): StackModel {
  const services = model.services.map((service) => ({
    ...service,
    fields: { ...service.fields, image: imageNameOf(stack, service) },
  }));
  const sources = (lists: readonly (readonly { source?: string }[] | undefined)[]) =>
    lists.flatMap((list) => (list ?? []).map(({ source }) => source));
  const ofBuilds = sources(services.map(({ build }) => build?.secrets));
  const ofTasks = sources(services.map(({ fields }) => fields.secrets));
  const secrets = Object.entries(model.secrets).filter(
    ([key]) => !ofBuilds.includes(key) || ofTasks.includes(key),
  );
  return { ...model, services, secrets: Object.fromEntries(secrets) };
}

/** Pure: the name of the service whose image an additional context stands for, as the model has it. */
export function baseServiceOf(stack: string, context: string): string | undefined {
  const key = serviceOfContext(context);
  return key === undefined ? undefined : fittedKey(stack, key);
}

/**
 * Pure: the builds of the model's services, and of those in the `whole` project whose images they have as contexts.
 * Throws INVALID_ARGUMENT if different builds would make the same image.
 */
export function planBuilds(stack: string, model: StackModel, whole = model): PlannedBuild[] {
  const services = [...model.services];
  for (const { build } of services) {
    for (const context of Object.values(build?.additional_contexts ?? {})) {
      const isBase = ({ name }: StackService) => name === baseServiceOf(stack, context);
      if (!services.some(isBase)) services.push(...whole.services.filter(isBase));
    }
  }
  const builds: PlannedBuild[] = [];
  for (const service of services) {
    const { name, build: settings } = service;
    if (settings === undefined) continue;
    const image = imageNameOf(stack, service);
    const same = builds.find((build) => isDeepStrictEqual(build.settings, settings));
    const rival = builds.find(
      (build) => build !== same && build.images.some((one) => isSameReference(one, image)),
    );
    if (rival !== undefined) {
      const message = `services ${rival.services[0]} and ${name} both build the image ${image}, with other settings; give one another image, or no build`;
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

// As in Compose. The name of an image allows fewer spellings than those of stacks and services.
function imageNameOf(stack: string, { name, fields }: StackService): string {
  const plain = `${stack}-${name}`
    .toLowerCase()
    .replace(/[._-]*\.[._-]+|[._-]+\.|_+-[_-]*|-+_[_-]*|___+/g, "-");
  return fields.image ?? plain.replace(/[._-]+$/, "");
}
