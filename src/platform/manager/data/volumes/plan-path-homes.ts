import type { Service } from "../../../../gen/skep/Service.ts";
import { localDataOf } from "../../../../model/host-paths/host-mounts.ts";
import { withPathHomes } from "../../../../model/host-paths/path-homes.ts";
import { excludes, pathLimitOf } from "../../../../model/host-paths/path-limit.ts";
import { pathHomesMax } from "../../../../model/host-paths/pinning.ts";
import { hostPathPolicyOf } from "../../../../model/host-paths-label.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * Pure: the service with the homes that its running tasks imply; the same object if nothing changes. The scheduler
 * records a home when it places a task, so this is for tasks that ran before they needed one, as after an upgrade.
 */
export function planPathHomes(view: StoreView, service: Service): Service {
  // A home would be outdated by the time the label is removed.
  if (hostPathPolicyOf(service.spec) === "free")
    return service.madeFolders ? { ...service, madeFolders: null } : service;
  const homes = service.madeFolders?.folders ?? [];
  if (homes.length >= pathHomesMax) return service;
  for (const task of view.tasksOfService(service.id)) {
    const node = view.get("node", task.nodeId);
    if (!node || task.desiredState !== "RUNNING" || !task.status?.runningAt) continue;
    const unrecorded = localDataOf(task, node).filter(
      (path) => !homes.some((home) => home.path === path),
    );
    if (unrecorded.length === 0) continue;
    const limit = pathLimitOf(view, task);
    const paths = unrecorded.filter((path) => limit.pinnedPaths.includes(path));
    return excludes(limit, node.id) ? service : withPathHomes(view, service, node, paths);
  }
  return service;
}
