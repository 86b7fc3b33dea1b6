import { shortReference } from "../../api/syntax/image-reference.ts";
import type { ContainerSpec } from "../../gen/skep/ContainerSpec.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { isOfCompose } from "../mounts/managed-paths.ts";
import { imageKey } from "./image-key.ts";

/** A tag that is to be resolved for a spec. */
export interface DueTag {
  readonly name: string;
  /** The service's present reference, if it has that tag. */
  readonly present?: string;
  /** A client has pinned it. Then it moves only from one image that was made in the swarm to the next. */
  readonly isPinned: boolean;
}

/** Pure: the tag to resolve when a service is created, given an image or forced to update. */
export function dueTag(spec: ServiceSpec, service: Service | undefined): DueTag | undefined {
  const [image, before] = [imageOf(spec), imageOf(service?.spec)];
  const [name, hasDigest] = [nameOf(image), imageKey(image).digest !== ""];
  if (image === "" || imageKey(name).tag === "") return undefined;
  if (!isSame(image, before)) {
    if (hasDigest) return undefined;
    return { name, isPinned: false, ...(isSame(name, nameOf(before)) && { present: before }) };
  }
  if (spec.task?.forceUpdate === service?.spec?.task?.forceUpdate) return undefined;
  const isPinned = hasDigest && !spec.task?.container?.followsTag;
  // The tag of a release's image may have moved to a build that has failed or was rolled back.
  if (isPinned && (service?.isReleased || isOfCompose(spec.task))) return undefined;
  return { name, isPinned, present: before };
}

/** Pure: a client that sends back the image as it has read it changes nothing of it. */
export function withFollowedTag(spec: ServiceSpec, stored: ServiceSpec | null): ServiceSpec {
  const container = stored?.task?.container;
  if (!container?.followsTag || !isSame(imageOf(spec), shownImageOf(container))) return spec;
  return withImage(spec, container.image, true, container.shownImage);
}

export function withImage(
  spec: ServiceSpec,
  image: string,
  followsTag: boolean,
  shownImage = "",
): ServiceSpec {
  if (!spec.task?.container) return spec;
  const container = {
    ...spec.task.container,
    image,
    ...(followsTag && { followsTag }),
    ...(shownImage && { shownImage }),
  };
  return { ...spec, task: { ...spec.task, container } };
}

/** Pure: the image as the API shows it. */
export function shownImageOf(spec: ContainerSpec | null | undefined): string {
  const { image = "", shownImage } = spec ?? {};
  return shownImage && isSame(shownImage, nameOf(image)) ? shownImage : image;
}

function imageOf(spec: ServiceSpec | null | undefined): string {
  return spec?.task?.container?.image ?? "";
}

function nameOf(reference: string): string {
  return reference.replace(/@.*/, "");
}

function isSame(a: string, b: string): boolean {
  return shortReference(a) === shortReference(b);
}
