import { programOf } from "../../../api/syntax/image-program.ts";
import type { ServedImage } from "../../../gen/skep/ServedImage.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { isDatabase } from "../../../model/database.ts";
import { findManagedVolumes } from "../../../model/managed/managed-volumes.ts";
import { isStored } from "../../../model/managed/records.ts";
import { nameOf, specName } from "../../../model/object-name.ts";
import { releasesOf, stackOfSpec } from "../../../model/releases.ts";
import { isJob } from "../../../model/service-mode.ts";
import { currentRevisionOf, revisionsWithSpecs } from "../../../model/specs/revisions.ts";
import { servedImageOf, usesSameFiles } from "../../../model/specs/served-files.ts";
import {
  allowsAnyImage,
  hasSameImage,
  imageChangeOf,
  withServed,
} from "../../../model/specs/served-images.ts";
import { volumeOfUser } from "../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { hasServingSlot } from "../revisions/has-served.ts";
import { slotKeysOf, slotsOf } from "../slots.ts";

export type ServedView = Pick<StoreView, "get" | "all" | "tasksOfService">;

/**
 * The images that have served the service's data, oldest first: the stored ones, and the current one once it has served.
 * Empty for a service that may run any of its images.
 */
export function servedImagesOf(view: ServedView, service: Service, nowMs: number): ServedImage[] {
  const { spec } = service;
  const recorded = service.servedImages?.images ?? imagesOfRevisions(service);
  const hasOwnData = spec !== null && hasData(service, spec);
  if (!spec || (recorded.length === 0 && !hasOwnData) || isExempt(view, spec)) return [];
  return hasOwnData && hasServed(view, service, nowMs) ? withServed(recorded, spec) : recorded;
}

/** Stores what `servedImagesOf` derives from the current spec. Every write that replaces the spec begins with it. */
export function withServedImages(view: ServedView, service: Service, nowMs: number): Service {
  const images = servedImagesOf(view, service, nowMs);
  const isRecorded = images.length > 0 || service.servedImages;
  return isRecorded ? { ...service, servedImages: { images } } : service;
}

/** Like `withServedImages`, but a service that catches up with its successor on the same files takes that one's record. */
export function withServedImagesFor(
  view: StoreView,
  service: Service,
  next: ServiceSpec,
  nowMs: number,
): Service {
  const { spec, handover } = service;
  const images = handover && !hasSameImage(spec, next) ? inheritedImagesOf(view, next, nowMs) : [];
  const catchesUp =
    spec && imageChangeOf(images, spec)?.isDowngrade && !imageChangeOf(images, next);
  return catchesUp
    ? { ...service, servedImages: { images } }
    : withServedImages(view, service, nowMs);
}

/**
 * The images that have served the files of a spec in other services: one that still exists, or else the one that was
 * removed last. A service of another name counts only if it ran the same program.
 */
export function inheritedImagesOf(view: StoreView, spec: ServiceSpec, nowMs: number) {
  if (isJob({ spec }) || allowsAnyImage(spec)) return [];
  const wanted = servedImageOf(spec);
  const isPredecessor = (other: Service, images: readonly ServedImage[]) =>
    images.some((served) => {
      const isNamesake = nameOf(other) === specName(spec);
      if (!usesSameFiles(wanted, served)) return false;
      if (wanted.mounts.length === 0)
        return isNamesake && findManagedVolumes(view, other).length > 0;
      const isSameProgram = programOf(served.image, "") === programOf(wanted.image, "");
      const exists = ({ source }: { source: string }) =>
        source.includes("{{") || isStored(view, { slot: 1, path: "", source });
      return (isNamesake || isSameProgram) && served.mounts.some(exists);
    });
  for (const other of wanted.mounts.length > 0 ? view.servicesWith("storage") : []) {
    if (!other.spec || other.pendingDelete || nameOf(other) === specName(spec)) continue;
    if (!isPredecessor(other, [servedImageOf(other.spec)])) continue;
    // A duplicate has the volume's name, but other files.
    const isOnDuplicate = ({ source }: { source: string }) =>
      (volumeOfUser(view, nameOf(other), source)?.id ?? source) !== source;
    if (wanted.mounts.every(isOnDuplicate)) continue;
    const images = servedImagesOf(view, other, nowMs);
    if (images.length > 0) return images;
  }
  const removed = view.cluster()?.removedServices?.services ?? [];
  const last = removed.findLast((other) => isPredecessor(other, imagesOfRemoved(other)));
  return last ? imagesOfRemoved(last) : [];
}

// A job runs only when it is asked to. An application's authors answer for its old versions.
function isExempt(view: ServedView, spec: ServiceSpec): boolean {
  if (isDatabase(spec)) return false;
  if (isJob({ spec }) || allowsAnyImage(spec)) return true;
  const steps = releasesOf(view, stackOfSpec(spec)).flatMap((release) => release.steps);
  return Boolean(steps.find((step) => step.spec && step.name === specName(spec))?.buildKey);
}

/** Whether the service has data with this spec. A managed volume counts once it has been written. */
export function hasData({ kept }: Service, spec: ServiceSpec): boolean {
  return isDatabase(spec) || servedImageOf(spec).mounts.length > 0 || Boolean(kept?.volumes.length);
}

function hasServed(view: ServedView, service: Service, nowMs: number): boolean {
  const { outcome, release, expectsExit } = currentRevisionOf(service);
  if (outcome === "REVISION_COMPLETED" && !expectsExit) {
    // An undo watches a new image for longer than the monitor period, so there the tasks decide.
    const [newest] = release > 0 ? releasesOf(view, stackOfSpec(service.spec)) : [];
    if (newest?.number !== release || newest.state !== "RELEASE_UNDOING") return true;
  }
  const tasks = view.tasksOfService(service.id);
  const nodes = { get: (id: string) => view.get("node", id) };
  return hasServingSlot(service, slotsOf(service, tasks, nodes, slotKeysOf(service)), nowMs);
}

// For a service without the record, as after an upgrade of Skep.
function imagesOfRevisions(service: Service): ServedImage[] {
  return revisionsWithSpecs(service)
    .slice(0, -1)
    .flatMap(({ spec, outcome, expectsExit }) =>
      spec && outcome === "REVISION_COMPLETED" && !expectsExit && hasData(service, spec)
        ? spec
        : [],
    )
    .reduce<ServedImage[]>(withServed, []);
}

function imagesOfRemoved({ spec, servedImages }: Service): ServedImage[] {
  return servedImages?.images ?? (spec && isDatabase(spec) ? [servedImageOf(spec)] : []);
}
