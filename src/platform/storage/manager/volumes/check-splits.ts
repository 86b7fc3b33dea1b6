import { folderLabelsIn } from "../../../../api/syntax/project-files/marks.ts";
import { policyLabel } from "../../../../api/syntax/volume-labels.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { nameOf, specName } from "../../../../model/object-name.ts";
import {
  hasDataOnSeveralNodes,
  isSingleReplica,
  nodesWithData,
  type SplitReason,
  splitReasonOf,
  type VolumeService,
} from "../../../../model/volumes/sharing.ts";
import {
  type NamedVolume,
  taskOfSlot,
  volumeNamed,
} from "../../../../model/volumes/task-volumes.ts";
import { dataVolumesOf } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { isPlaced } from "./volume-tasks.ts";

/** Each continues "several replicas". */
export const splitClauses: Readonly<Record<SplitReason, string>> = {
  "max replicas": " that the limit of replicas per node keeps apart",
  "host port": " that a port in host mode keeps apart",
  "host network": " that the host's network keeps apart",
  reservations: " whose reservations fit on no single node",
  "split already": " and is split already",
};

const sharingAdvice: Readonly<Record<SplitReason, string>> = {
  "max replicas": "remove that limit",
  "host port": "publish the port in ingress mode",
  "host network": "use another network",
  reservations: "lower the reservations",
  "split already": "first scale the service to 1",
};

/**
 * Throws FAILED_PRECONDITION if a write would give each node separate data under the name of a volume that a service
 * writes. A volume that is split already may stay so. `view` must not contain the new specs yet.
 */
export function checkSplits(
  view: StoreView,
  requested: readonly ServiceSpec[],
  removed: readonly string[] = [],
): void {
  const before = [...view.all("service")].filter(({ pendingDelete }) => !pendingDelete);
  const written = requested.map((spec) => ({
    id: view.byName("service", specName(spec))?.id ?? "",
    spec,
  }));
  const replaced = new Set([...requested.map(specName), ...removed]);
  const after = [...written, ...before.filter((service) => !replaced.has(nameOf(service)))];
  const names = new Set(
    written.flatMap((service) => sharedVolumesOf(view, service)).map(({ name }) => name),
  );
  // A service outside the request counts too, since the request may add the first writer of its volume.
  for (const service of after.filter((candidate) => !isSingleReplica(candidate))) {
    for (const volume of sharedVolumesOf(view, service).filter(({ name }) => names.has(name))) {
      const reason = splitReasonOf(view, service, volume.name);
      if (reason === undefined || !isWritten(view, after, volume)) continue;
      if (isSplitAlready(view, before, service.id, volume)) continue;
      throw failedPrecondition(
        `service ${nameOf(service)}: volume ${volume.name} is mounted by several replicas${splitClauses[reason]}, so each node would have its own data under that name; to share the data, ${sharingAdvice[reason]}; ${separationAdvice(volume)}`,
      );
    }
  }
}

/** How a spec asks for separate data. */
export function perReplicaAdvice(name: string): string {
  return `name it ${name}-{{.Task.Slot}} to give each replica a volume that stays with it, or add the label ${policyLabel}=cache if its data may be lost`;
}

// The volume of a project's folder has neither a name nor labels in the compose file.
function separationAdvice({ name, labels }: NamedVolume): string {
  const { folder } = folderLabelsIn(labels);
  return folder === undefined
    ? `or ${perReplicaAdvice(name)}`
    : `or if nothing writes to ${folder}, mount it with :ro`;
}

// The volumes that have the same name in all replicas. Managed volumes are left out, since no spec names them.
function sharedVolumesOf(view: StoreView, { id, spec }: VolumeService): NamedVolume[] {
  const volumes = dataVolumesOf(view, { spec }, taskOfSlot({ id, spec }, 1));
  return volumes.filter(({ isPerSlot }) => !isPerSlot);
}

function isWritten(
  view: StoreView,
  services: readonly VolumeService[],
  { name, labels }: NamedVolume,
): boolean {
  const writes = (service: VolumeService) =>
    sharedVolumesOf(view, service).some((volume) => volume.name === name && volume.isWritable);
  if (services.some(writes)) return true;
  // Readers on other nodes would also miss what an earlier writer has left. Each node gets a project's files, though.
  const users = view.volumesNamed(name).flatMap((volume) => volume.users);
  return (
    folderLabelsIn(labels).folder === undefined &&
    users.some(({ hasUsed, isReadOnly, isSplit }) => hasUsed && !isReadOnly && !isSplit) &&
    nodesWithData(view, name).length > 0
  );
}

function isSplitAlready(
  view: StoreView,
  before: readonly VolumeService[],
  serviceId: string,
  volume: NamedVolume,
): boolean {
  const { name } = volume;
  const stored = view.get("service", serviceId);
  const isMounted = stored && sharedVolumesOf(view, stored).some((one) => one.name === name);
  if (isMounted && splitReasonOf(view, stored, name) !== undefined)
    return isWritten(view, before, volume);
  // After `stack rm`, `skep adopt` or scaling to 0, only the nodes' reports show the split.
  const isRunning = view
    .tasksOfService(serviceId)
    .some((task) => isPlaced(task) && volumeNamed(task, name));
  return !isRunning && hasDataOnSeveralNodes(view, name);
}
