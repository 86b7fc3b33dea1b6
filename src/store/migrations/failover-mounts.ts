import type { Service } from "../../gen/skep/Service.ts";

// Up to 0.6.0, a writer failed over if several nodes had files at its host path, and the manual recommended that. The
// mounts that those versions stored keep this behaviour (`model/host-paths/failover-mounts.ts`).

/** Lists all mounts of a service that was stored without the list. Returns `service` itself if there is none to list. */
export function withFailoverMounts(service: Service): Service {
  if (service.legacyMounts) return service;
  const { spec, previousSpec, specHistory, updateStatus } = service;
  // An unfinished update may start tasks of the other specs, or return to one, without a write by a user.
  const isUnfinished = updateStatus !== null && !updateStatus.state.endsWith("COMPLETED");
  const specs = isUnfinished ? [spec, previousSpec, specHistory?.fallback] : [spec];
  const mounts = specs.flatMap((one) => one?.task?.container?.mounts ?? []);
  if (mounts.length === 0) return service;
  const sources = [...new Set(mounts.map(({ source }) => source))];
  return { ...service, legacyMounts: { sources }, _legacyMounts: "legacyMounts" };
}
