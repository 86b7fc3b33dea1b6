import type { ContainerSpec } from "../../../../gen/skep/ContainerSpec.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { isUpdating } from "../../../../manager/orchestrator/update-status.ts";
import { scheduleOf } from "../../../../model/job-schedule.ts";
import { isAwaited, stackOfSpec } from "../../../../model/releases.ts";
import { isJob } from "../../../../model/service-mode.ts";
import { constraintsAllow } from "../../../../model/volumes/allowed-nodes.ts";
import { acceptsTasks } from "../../../../scheduler/filters/ready.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { architectureOf } from "../image-inventory.ts";
import { servicesToPullFor } from "../needed-images.ts";
import { liveTasksOf, PlacementForecast } from "./placement-forecast.ts";

/** An image that a node will need. It also entitles the node to read the image, with the login of `stack`. */
export interface Prefetch {
  readonly nodeId: string;
  readonly reference: string;
  /** The login that is stored with the service. */
  readonly registryAuth: string;
  readonly stack: string;
  /** Without this, the node waits until another one has the image, so that the registry serves it only once. */
  readonly mayPull: boolean;
}

/** What makes nodes need images before they have tasks with them. */
export type PrefetchCause =
  | { readonly table: "release"; readonly object: Release }
  | { readonly table: "service"; readonly object: Service }
  | { readonly table: "volume"; readonly object: Volume };

/** Decides which nodes fetch which images, in the order of their use. */
export function planPrefetches(view: StoreView, cause: PrefetchCause, nowMs: number): Prefetch[] {
  if (cause.table === "release") return ofRelease(view, cause.object, nowMs);
  return cause.table === "service" ? ofUpdate(view, cause.object) : ofTransfer(view, cause.object);
}

function ofRelease(view: StoreView, { state, stack, steps }: Release, nowMs: number): Prefetch[] {
  if (state !== "RELEASE_DEPLOYING") return [];
  const forecast = new PlacementForecast(view, nowMs);
  const started = new Set(steps.filter(startsTasks).map(({ name }) => name));
  // The pairs of image and architecture that some node will pull already.
  const pulled = new Set<string>();
  let waits = false;
  return steps.flatMap((step) => {
    // Steps begin in order. The tasks of those before the first wait pull their images at once.
    waits ||= step.isDeferred || step.dependsOn.some(({ service }) => started.has(service));
    const container = step.spec?.task?.container;
    if (!startsTasks(step) || !container?.image) return [];
    return forecast.add(step, isJob(step) || isAwaited(steps, step.name)).map((nodeId) => {
      const key = `${container.image} ${architectureOf(view.get("node", nodeId))}`;
      const mayPull = waits && !step.begunAt && !pulled.has(key);
      pulled.add(key);
      return { ...imageOf(container), nodeId, stack, mayPull };
    });
  });
}

function startsTasks(step: ReleaseStep): boolean {
  const isWritten = ["STEP_CREATE", "STEP_UPDATE", "STEP_RETRY"].includes(step.action);
  return isWritten && !step.staysStopped && scheduleOf(step) === undefined;
}

// The update's first task pulls the image, and the other nodes of the service fetch it from there.
function ofUpdate(view: StoreView, service: Service): Prefetch[] {
  const { id, spec, previousSpec } = service;
  const container = spec?.task?.container;
  if (!isUpdating(service) || !container?.image) return [];
  if (container.image === previousSpec?.task?.container?.image) return [];
  return [...new Set(liveTasksOf(view, id).map(({ nodeId }) => nodeId))].flatMap((nodeId) => {
    const node = view.get("node", nodeId);
    const keepsTask = node && acceptsTasks(node) && constraintsAllow(spec?.task, node);
    return keepsTask
      ? { ...imageOf(container), nodeId, stack: stackOfSpec(spec), mayPull: false }
      : [];
  });
}

function ofTransfer(view: StoreView, volume: Volume): Prefetch[] {
  const nodeId = volume.transfer?.toNodeId ?? "";
  return servicesToPullFor(view, volume).flatMap(({ spec }) =>
    spec?.task?.container
      ? { ...imageOf(spec.task.container), nodeId, stack: stackOfSpec(spec), mayPull: true }
      : [],
  );
}

function imageOf({ image, registryAuth }: ContainerSpec) {
  return { reference: image, registryAuth };
}
