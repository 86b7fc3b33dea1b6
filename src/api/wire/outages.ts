import type { ReleaseJson } from "./release.ts";
import type { ServiceJson } from "./service.ts";

/** A service of a release that is not serving. `service` is undefined if it was removed. */
export interface ServiceOutage {
  readonly name: string;
  readonly service: ServiceJson | undefined;
}

/**
 * The release's services that are not serving. Ignores jobs, and stopped services that a deploy has left `untouched`.
 * `services` must be listed with their status.
 */
export function findOutages(
  { Services }: ReleaseJson,
  services: Iterable<ServiceJson>,
  untouched: readonly string[] = [],
): ServiceOutage[] {
  const byName = new Map(Array.from(services, (service) => [service.Spec.Name, service]));
  const runOnce = Services.flatMap(({ DependsOn }) => DependsOn)
    .filter(({ Condition }) => Condition === "service_completed_successfully")
    .map(({ Service }) => Service);
  return Services.flatMap(({ Name: name, Action }) => {
    const service = byName.get(name);
    if (Action === "remove" || runOnce.includes(name) || service?.JobStatus) return [];
    if (service?.Stopped && untouched.includes(name)) return [];
    return service?.Standing?.Serves ? [] : { name, service };
  });
}
