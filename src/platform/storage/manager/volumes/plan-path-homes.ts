import type { Service } from "../../../../gen/skep/Service.ts";
import { localDataOf } from "../../../../model/host-paths/host-mounts.ts";
import {
  constraintExcludesNode,
  pathConstraintOf,
} from "../../../../model/host-paths/path-constraint.ts";
import { withPathHomes } from "../../../../model/host-paths/path-homes.ts";
import { pathHomesMax } from "../../../../model/host-paths/pinning.ts";
import { hostPathPolicyOf } from "../../../../model/host-paths-label.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * Records the home node of each host path that the service's running tasks write to, which pins later tasks there. The
 * scheduler normally does this at placement, so this only covers tasks that were already running, as after an upgrade.
 * Homes are stored in `Service.madeFolders`, whoever created the folder. Returns the same object if nothing changes.
 */
export function planPathHomes(view: StoreView, service: Service): Service {
  // With the "free" policy tasks may write on any node, so a recorded home would be stale once the label is removed.
  if (hostPathPolicyOf(service.spec) === "free")
    return service.madeFolders ? { ...service, madeFolders: null } : service;
  const homes = service.madeFolders?.folders ?? [];
  if (homes.length >= pathHomesMax) return service;
  // Replicas with the same paths on the same node get the same result, which is costly to compute.
  const examined = new Set<string>();
  for (const task of view.tasksOfService(service.id)) {
    const node = view.get("node", task.nodeId);
    if (!node || task.desiredState !== "RUNNING" || !task.status?.runningAt) continue;
    const unrecorded = localDataOf(task, node).filter(
      (path) => !homes.some((home) => home.path === path),
    );
    const key = JSON.stringify([node.id, unrecorded]);
    if (unrecorded.length === 0 || examined.has(key)) continue;
    examined.add(key);
    const pathConstraint = pathConstraintOf(view, task);
    const paths = unrecorded.filter((path) => pathConstraint.pinnedPaths.includes(path));
    if (paths.length === 0 || constraintExcludesNode(pathConstraint, node.id)) continue;
    // The write triggers another pass, which records the paths of the next task.
    return withPathHomes(view, service, node, paths);
  }
  return service;
}
