import type { Service } from "../../gen/skep/Service.ts";
import { isUnderWay, type ReleaseView, releasesOf, stackOfSpec } from "../releases.ts";
import { nameTestsOf } from "./task-volumes.ts";

type Mounter = Pick<Service, "id" | "spec" | "kept">;

/** Pure: whether the spec gives some task of the service this volume. Tasks of earlier specs do not count. */
export function mountsVolume(service: Mounter, name: string): boolean {
  if (service.kept?.volumes.some((volume) => volume.name === name)) return true;
  return (service.spec?.task?.container?.mounts ?? []).some(
    ({ type, source }) =>
      type === "VOLUME" &&
      (source.includes("{{") ? nameTestsOf(service)(source)(name) : source === name),
  );
}

/**
 * Pure: whether the service will be without the volume once its update, or the release that is under way, has ended.
 * Such a service does not keep the volume from one that needs it on another node.
 */
export function isGivingUp(view: ReleaseView, service: Mounter, name: string): boolean {
  return !mountsVolume({ ...service, spec: plannedSpecOf(view, service) }, name);
}

/** Pure: the spec that the service will have once the release that is under way has ended; null if that removes it. */
export function plannedSpecOf(view: ReleaseView, { id, spec }: Mounter): Service["spec"] {
  const release = releasesOf(view, stackOfSpec(spec)).find(isUnderWay);
  const step = release?.steps.find(({ serviceId }) => serviceId === id);
  if (step === undefined || step.action === "STEP_KEEP") return spec;
  if (release?.state === "RELEASE_DEPLOYING") return step.begunAt ? spec : step.spec;
  return step.begunAt && !step.undoneAt ? step.before : spec;
}
