import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../gen/skep/Release.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * Adds a no-op step for each service that the request skips, so that the release describes the whole stack and can be
 * rolled back to.
 */
export function withUntouched(
  view: StoreView,
  request: CreateReleaseRequest,
  current: Release | undefined,
): CreateReleaseRequest {
  // A request that only changes variables already has all its steps, and must not pick up other services.
  if (request.origin?.inputs?.basedOn) return request;
  const names = new Set(request.services.map(({ spec }) => spec?.annotations?.name));
  const untouched = new Set(request.untouchedServices);
  const released = new Map(current?.steps.map((step) => [step.name, step]));
  // The current release's names come first, to preserve its dependency order. `names` removes the duplicates.
  const added = [...released.keys(), ...untouched].flatMap((name): ReleaseStep | [] => {
    const spec = view.byName("service", name)?.spec ?? null;
    if (!untouched.has(name) || names.has(name)) return [];
    // The lookup by name ignores case, so check the exact spelling.
    if (spec?.annotations?.name !== name || stackOfSpec(spec) !== request.stack) return [];
    const step = released.get(name);
    const dependsOn = step?.dependsOn.filter(({ service }) => names.has(service)) ?? [];
    const image = spec.task?.container?.image ?? "";
    const buildKey = image === step?.image ? step.buildKey : "";
    names.add(name);
    const notStarted = { serviceId: "", before: null, begunAt: null, undoneAt: null };
    return { ...notStarted, name, spec, image, dependsOn, buildKey, action: "STEP_KEEP" };
  });
  return {
    ...request,
    services: [...request.services, ...added],
    // The release leaves `keptServices` unchanged, whatever their specs say.
    keptServices: [...request.keptServices, ...added.map(({ name }) => name)],
  };
}

/** Carries over the build key of each image that is reused without a build, as with `--no-build`. */
export function withCurrentBuildKeys(
  request: CreateReleaseRequest,
  current: Release | undefined,
): CreateReleaseRequest {
  const keys = new Map(current?.steps.map(({ image, buildKey }) => [image, buildKey]));
  const services = request.services.map((step) => ({
    ...step,
    buildKey: step.buildKey || (keys.get(step.spec?.task?.container?.image ?? "") ?? ""),
  }));
  return { ...request, services };
}
