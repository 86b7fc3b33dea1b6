import { isSameReference } from "../../api/syntax/image-reference.ts";
import { imageLabel } from "../../api/syntax/stack-label.ts";
import type { ServedImage } from "../../gen/skep/ServedImage.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { databaseLabelOf, withDatabaseClassification } from "../database.ts";
import { withImage } from "../images/followed-tag.ts";
import { imageKey } from "../images/image-key.ts";
import { servedImageOf, usesSameFiles, type VolumePaths } from "./served-files.ts";

// An image may convert the files on which it serves, so that earlier images fail on them or corrupt them. Digests do
// not show which image is newer, so the order in which they have served decides (decision 0226).

/** Beyond this, the oldest images are forgotten, and a return to one of them needs no answer. */
const imagesMax = 10;

/** How a spec's image compares with `last`, the one that has served the spec's files most recently. */
export interface ImageChange {
  readonly last: ServedImage;
  /** The spec's image has served these files before `last`. */
  readonly isDowngrade: boolean;
}

/** Undefined if the spec has the image that served its files last, or if none has served them. */
export function imageChangeOf(
  served: readonly ServedImage[],
  spec: ServiceSpec,
  volumesOf?: VolumePaths,
): ImageChange | undefined {
  const wanted = servedImageOf(spec);
  const onFiles = served.filter((other) => usesSameFiles(wanted, other, volumesOf));
  const last = onFiles.at(-1);
  if (last === undefined || isSameImage(wanted.image, last.image)) return undefined;
  // Without a digest, the last image's own tag names no earlier image.
  const { tag, digest } = imageKey(wanted.image);
  const isLastTag = digest === "" && tag === imageKey(last.image).tag;
  return { last, isDowngrade: !isLastTag && placeAmong(onFiles, wanted) >= 0 };
}

/** Adds the spec's image. One that serves again has read the files, so those that followed it are forgotten. */
export function withServed(served: readonly ServedImage[], spec: ServiceSpec): ServedImage[] {
  const added = servedImageOf(spec);
  // An image without mounts may only seem to be on another's files, which must not erase that record.
  const onFiles = served.filter(
    (other) => usesSameFiles(added, other) && usesSameFiles(other, added),
  );
  const place = placeAmong(onFiles, added);
  const forgotten = place < 0 ? [] : onFiles.slice(place);
  return [...served.filter((other) => !forgotten.includes(other)), added].slice(-imagesMax);
}

/**
 * Gives the spec another image. `current` is the service's spec, which supplies the credentials. If it has that image,
 * it is copied exactly, so that no task is replaced.
 */
export function withServedImage(
  spec: ServiceSpec,
  { image, fileName, platforms }: ServedImage,
  current?: ServiceSpec | null,
): ServiceSpec {
  const { task, annotations } = spec;
  if (!task?.container || !annotations) return spec;
  // Drop the fields that describe the replaced image, with their protobuf presence markers.
  const {
    followsTag: _follows,
    _followsTag,
    shownImage: _shown,
    _shownImage,
    ...container
  } = task.container;
  const source = current?.task?.container?.image === image ? current.task.container : undefined;
  const placement = { constraints: [], preferences: [], maxReplicasPerNode: 0, ...task.placement };
  const labels = { ...annotations.labels, ...(fileName && { [imageLabel]: fileName }) };
  const changed = {
    ...spec,
    annotations: { ...annotations, labels },
    task: {
      ...task,
      container: { ...container, registryAuth: (source ?? container).registryAuth },
      placement: { ...placement, platforms },
    },
  };
  const pinned = withImage(changed, image, source?.followsTag ?? false, source?.shownImage);
  return withDatabaseClassification(pinned, current, spec);
}

/** Whether the spec's label says that it is no database, so that any of its images can read its files. */
export function allowsAnyImage(spec: ServiceSpec | null | undefined): boolean {
  return databaseLabelOf(spec) === "false";
}

export function hasSameImage(a: ServiceSpec | null | undefined, b: ServiceSpec): boolean {
  return isSameImage(a?.task?.container?.image ?? "", b.task?.container?.image ?? "");
}

/** The reference with a short digest, for messages. */
export function shortImage(image = ""): string {
  return image.replace(/(@sha256:\w{12})\w+/, "$1…");
}

function isSameImage(a: string, b: string): boolean {
  const [digestA, digestB] = [imageKey(a).digest, imageKey(b).digest];
  return digestA === "" || digestB === "" ? isSameReference(a, b) : digestA === digestB;
}

// The index at which the image has served, or -1. A tag such as "16" may have moved since. It still counts if its
// version is lower than the last one, unlike "latest", which may have overtaken that.
function placeAmong(onFiles: readonly ServedImage[], { image }: ServedImage): number {
  const place = onFiles.findIndex((other) => isSameImage(image, other.image));
  const { tag } = imageKey(image);
  if (place >= 0 || !isLowerVersion(tag, imageKey(onFiles.at(-1)?.image ?? "").tag)) return place;
  return onFiles.findIndex((other) => imageKey(other.image).tag === tag);
}

function isLowerVersion(a: string, b: string): boolean {
  const numbersOf = (tag: string) =>
    /:[a-z]{0,2}(\d+(?:\.\d+)*)(?:-[^:/]*)?$/.exec(tag)?.[1]?.split(".").map(Number) ?? [];
  const others = numbersOf(b);
  const differences = numbersOf(a).map((number, index) => number - (others[index] ?? number));
  return (differences.find((difference) => difference !== 0) ?? 0) < 0;
}
