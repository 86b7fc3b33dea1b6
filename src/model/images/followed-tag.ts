import { shortReference } from "../../api/syntax/image-reference.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { isOfCompose } from "../kept/paths.ts";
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
  const isPinned = hasDigest && !service?.spec?.task?.container?.followsTag;
  // The tag of a release's image may have moved to a build that has failed or was rolled back.
  if (isPinned && (service?.isReleased || isOfCompose(spec.task))) return undefined;
  return { name, isPinned, present: before };
}

/** Pure: clients do not know `followsTag`, so it stays as long as the image does. */
export function withFollowedTag(spec: ServiceSpec, stored: ServiceSpec | null): ServiceSpec {
  const isKept = stored?.task?.container?.followsTag && isSame(imageOf(spec), imageOf(stored));
  return isKept ? withImage(spec, imageOf(spec), true) : spec;
}

export function withImage(spec: ServiceSpec, image: string, followsTag: boolean): ServiceSpec {
  if (!spec.task?.container) return spec;
  const container = { ...spec.task.container, image, ...(followsTag && { followsTag }) };
  return { ...spec, task: { ...spec.task, container } };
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
