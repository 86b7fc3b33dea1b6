import type { Mount } from "../../gen/skep/Mount.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { isDatabase } from "../database.ts";
import { hostPathPolicyOf } from "../host-paths-label.ts";
import type { VolumeView } from "../volumes/volume-view.ts";
import { hasFilesAt, pathKindOn, reportsHostPaths } from "./path-reports.ts";

// A writer is pinned to the node that has its host path. The mounts listed in `Service.legacyMounts` fail over instead,
// if several nodes have files there. Only `store/migrations` adds mounts to that list.

/** The list to store with a new spec. It is stored even if it is empty, because a missing list stands for all mounts. */
export function failoverMountsOf(before: Service | undefined): Pick<Service, "legacyMounts"> {
  return { legacyMounts: before?.legacyMounts ?? { sources: [] } };
}

/** Whether a mount that is not pinned to a node yet may use any node that has files at its path. */
export function failsOverBetweenCopies(
  view: VolumeView,
  service: Service,
  { path, mount }: { readonly path: string; readonly mount: Mount },
): boolean {
  if (!service.legacyMounts?.sources.includes(mount.source)) return false;
  if (hostPathPolicyOf(service.spec) === "pinned") return false;
  // Except in a bind mount of `skep deploy`, a database has files on several nodes only by accident.
  const isDeployedBind = mount.type === "BIND" && Boolean(service.isReleased);
  if (!isDeployedBind && isDatabase(service.spec)) return false;
  const nodes = [...view.all("node")];
  const withFiles = nodes.filter((node) => hasFilesAt(node, path));
  const unreported = nodes.filter(
    (node) => pathKindOn(node, path) === undefined && (isDeployedBind || reportsHostPaths(node)),
  );
  return withFiles.length > 0 && withFiles.length + unreported.length > 1;
}
