import { posix } from "node:path";
import type { Service } from "../../gen/skep/Service.ts";
import { restorePolicyIn } from "../backups/backup-labels.ts";
import { databaseFilesOf } from "../database-files.ts";
import { hasStorageMounts, taskStorageSpecOf } from "../handover/storages.ts";
import { hostPathPolicyOf } from "../host-paths-label.ts";
import { volumePolicyOf } from "../mounts/volume-policy.ts";
import { releasesOf, stackOfSpec } from "../releases.ts";
import { desiredReplicas, isGlobal, isGlobalJob } from "../service-mode.ts";
import { isSingleReplica } from "../volumes/sharing.ts";
import { namedVolumesOf, taskOfSlot } from "../volumes/task-volumes.ts";
import type { VolumeView } from "../volumes/volume-view.ts";
import type { HostMount, SlotStorageSpec } from "./host-mounts.ts";
import { hostMountsOf } from "./host-mounts.ts";

/**
 * The leader asks every node to report on the host paths that services mount, called the watched paths. The reports are
 * stored in each node's description, so the total length of these paths is limited. Paths beyond the limit are not
 * inspected, and do not restrict placement.
 */
const pathsBytesMax = 8 * 1024;
const overheadBytesPerPath = 8;
/** The maximum number of path homes (path-to-node records) per service. Also caps the slots whose paths are watched. */
export const pathHomesMax = 64;

/** Folders of the operating system. Their subfolders, such as /var/log/shop, may well hold a service's data. */
const systemFolder = /^\/(etc|home|mnt|media|usr|var|var\/(lib|log|tmp)|tmp)?$/;
/** Directory trees that belong entirely to the operating system. */
const systemTree =
  /^\/(boot|(usr\/)?(local\/)?(s?bin|lib(64)?)|usr\/(local\/)?share\/(ca-certificates|fonts)|var\/log\/journal|var\/lib\/docker\/containers|etc\/(hosts|hostname|resolv\.conf|passwd|group|machine-id|os-release|ssl\/certs|pki|ca-certificates))(\/|$)/;

/** Whether every host path of the service restricts its placement: it comes from `skep deploy`, or is pinned. */
export function isPlacedByHostPaths(view: VolumeView, service: Service): boolean {
  if (isGlobal(service) || isGlobalJob(service)) return false;
  if (hostPathPolicyOf(service.spec) === "pinned") return true;
  // `isReleased` marks a service from `skep deploy`. Older leaders did not set it, so fall back to whether the stack
  // has releases.
  return service.isReleased ?? releasesOf(view, stackOfSpec(service.spec)).length > 0;
}

/**
 * The host paths that restrict a task's placement. If `isPlacedByHostPaths` holds, all of them do. Otherwise, as after
 * `service create` or `stack deploy`, a path restricts placement only if one task at a time writes to it, and it
 * clearly holds data: it is a volume's device, or contains a database's files.
 */
export function placementMountsOf(
  view: VolumeView,
  service: Service,
  task: SlotStorageSpec,
): HostMount[] {
  if (!hasStorageMounts(task.spec) || isGlobal(service) || isGlobalJob(service)) return [];
  const hostMounts = hostMountsOf(task, [...view.all("node")]);
  if (hostMounts.length === 0 || isPlacedByHostPaths(view, service)) return hostMounts;
  return hostMounts.filter(
    (hostMount) =>
      isSingleWriter(service, hostMount) &&
      (hostMount.mount.type === "VOLUME" || hostMount.mount === databaseFilesOf(task)?.mount),
  );
}

/** Whether a label lets the service fail over without the data in this mount. */
export function mayFailOverWithoutData({ spec }: Service, { mount }: HostMount): boolean {
  return (
    hostPathPolicyOf(spec) === "free" || volumePolicyOf(mount.volume?.labels ?? {}) === "cache"
  );
}

/** Whether one task at a time writes the service's data to this path. */
export function isSingleWriter(
  service: Service,
  { path, isWritable, isPerSlot }: HostMount,
): boolean {
  return (
    isWritable &&
    (isPerSlot || isSingleReplica(service)) &&
    (!isSystemPath(path) || hostPathPolicyOf(service.spec) === "pinned")
  );
}

/** Whether the path belongs to the operating system, so that it is not a service's data. */
export function isSystemPath(path: string): boolean {
  return [systemFolder, systemTree].some((pattern) => pattern.test(posix.resolve(path)));
}

/** The paths that all nodes are asked to report: those that decide a placement or an automatic restore, or hold a database. */
export function watchedPaths(view: VolumeView): string[] {
  const paths = view
    .servicesWith("storage")
    .flatMap((service) => {
      const mayBeRestored = namedVolumesOf(taskOfSlot(service, 1))
        .flatMap(({ name }) => view.volumesNamed(name))
        .some(({ labels }) => restorePolicyIn(labels));
      const mountsOf = (slot: number) => {
        const task = { ...taskStorageSpecOf(service.spec), slot };
        const placing = placementMountsOf(view, service, task).map(({ mount }) => mount);
        const deciding = [...placing, databaseFilesOf(task)?.mount];
        return hostMountsOf(task, [...view.all("node")]).filter(
          ({ mount }) => mayBeRestored || deciding.includes(mount),
        );
      };
      const firstSlotMounts = mountsOf(1);
      return firstSlotMounts.some(({ isPerSlot }) => isPerSlot)
        ? slotsOf(view, service).flatMap(mountsOf)
        : firstSlotMounts;
    })
    .map(({ path }) => path);
  return limitPaths(paths.sort((a, b) => (a < b ? -1 : 1)));
}

/** Deduplicates the paths, and truncates the list to `pathsBytesMax`. */
export function limitPaths(paths: readonly string[]): string[] {
  let freeBytes = pathsBytesMax;
  return [...new Set(paths)].filter((path) => {
    freeBytes -= Buffer.byteLength(path) + overheadBytesPerPath;
    return freeBytes >= 0;
  });
}

// Scaling down can leave gaps, so a task's slot may exceed the number of replicas.
function slotsOf(view: VolumeView, service: Service): number[] {
  const highest = view
    .tasksOfService(service.id)
    .reduce((max, { slot }) => Math.max(max, slot), desiredReplicas(service));
  return Array.from({ length: Math.min(highest, pathHomesMax) }, (_, index) => index + 1);
}
