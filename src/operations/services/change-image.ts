import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { invalidArgument } from "../../base/errors.ts";
import { registryAuthHeaders } from "../../client/connection/registry-auth.ts";
import { withDigest } from "../../project/plan/resolve-images.ts";
import { lookUpImage } from "../plan/pin-image.ts";
import type { ServiceSession } from "./service-event.ts";
import { updateService, type WriteOptions } from "./write-service.ts";

export interface ImageOptions extends WriteOptions {
  /** An image that cannot be found is only a warning. Otherwise it is refused, because a typo would stop running tasks. */
  readonly mayBeUnknown?: boolean;
}

/** Updates a service to an image. */
export async function changeImage(
  session: ServiceSession,
  name: string,
  image: string,
  options: ImageOptions,
): Promise<void> {
  // Check only that the name is safe in a URL path. The daemon validates the rest.
  if (!/^[\w[][\w.:/@[\]-]{0,511}$/.test(image) || image.includes("..")) {
    const text = JSON.stringify(image.slice(0, 80));
    throw invalidArgument(`${text} is not the name of an image, such as nginx:1.27.`);
  }
  const change = async (current: ServiceSpecJson) => {
    const ContainerSpec = { ...current.TaskTemplate.ContainerSpec, Image: image };
    const spec = { ...current, TaskTemplate: { ...current.TaskTemplate, ContainerSpec } };
    if (options.mayBeUnknown || image.includes("@")) return spec;
    const { found, warning } = await lookUpImage(session, image, await registryAuthHeaders(image));
    if (found && !warning) return withDigest(spec, found.Descriptor.digest, found.Platforms);
    // The warning ends with the reason in parentheses.
    const reason = /\((.*)\)$/s.exec(warning ?? "")?.[1] ?? warning;
    throw invalidArgument(`Nothing was changed, because the image cannot be found: ${reason}`);
  };
  await updateService(session, name, change, { ...options, setsImage: true });
}
