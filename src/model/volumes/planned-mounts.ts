import type { Service } from "../../gen/skep/Service.ts";
import { activeReleaseOf, type ReleaseView, stackOfSpec } from "../releases.ts";
import { canExpandTo } from "./task-volumes.ts";

type MountingService = Pick<Service, "id" | "spec" | "kept">;

/** Whether the current spec mounts this volume in any task, explicitly or as a managed volume (`kept`). */
export function mountsVolume(service: MountingService, name: string): boolean {
  if (service.kept?.volumes.some((volume) => volume.name === name)) return true;
  return (service.spec?.task?.container?.mounts ?? []).some(
    ({ type, source }) =>
      type === "VOLUME" &&
      (source.includes("{{") ? canExpandTo(service, source, name) : source === name),
  );
}

/**
 * Whether the service will no longer mount the volume once its update or the deploy in progress finishes. Such a
 * service does not block another service that needs the volume on a different node.
 */
export function willStopMounting(
  view: ReleaseView,
  service: MountingService,
  name: string,
): boolean {
  return !mountsVolume({ ...service, spec: plannedSpecOf(view, service) }, name);
}

/** The spec that the service will have after the release (stack deploy) in progress; null if the release removes it. */
export function plannedSpecOf(view: ReleaseView, { id, spec }: MountingService): Service["spec"] {
  const release = activeReleaseOf(view, stackOfSpec(spec));
  const step = release?.steps.find(({ serviceId }) => serviceId === id);
  if (step === undefined || step.action === "STEP_KEEP") return spec;
  // Once a step has begun, its spec is the service's current one.
  if (release?.state === "RELEASE_DEPLOYING") return step.begunAt ? spec : step.spec;
  // The release is being undone, which reverts every step that has begun.
  return step.begunAt && !step.undoneAt ? step.before : spec;
}
