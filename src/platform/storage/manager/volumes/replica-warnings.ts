import { serviceLabels } from "../../../../api/syntax/service-labels.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { ownHomeOf } from "../../../../model/host-paths/path-homes.ts";
import { mayFailOverWithoutData, placementMountsOf } from "../../../../model/host-paths/pinning.ts";
import {
  isSingleReplica,
  mustSpreadReplicas,
  type SplitReason,
  splitReasonOf,
  type VolumeService,
} from "../../../../model/volumes/sharing.ts";
import { taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import { dataVolumesOf } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { perReplicaAdvice, splitClauses } from "./check-splits.ts";
import { volumeFor } from "./users.ts";

/** Whether a volume has a single replica, is shared by replicas on one node, or is split into one copy per node. */
type SharingMode = SplitReason | "single" | "shared";

/** Warns when the sharing mode of a volume changes. `view` must not contain the new spec yet. */
export function replicaWarnings(
  view: StoreView,
  service: VolumeService,
  before: ServiceSpec | null,
): string[] {
  const serviceName = service.spec?.annotations?.name;
  const previousModes = sharingModesOf(view, { ...service, spec: before });
  return [...sharingModesOf(view, service)].flatMap(([name, mode]) => {
    const previous = previousModes.get(name) ?? "single";
    if (mode === previous) return [];
    const { id, home } = volumeFor(view, service, name);
    if (mode === "shared") {
      const where = home === null ? "one node" : `node ${home.hostname}`;
      return `the replicas of service ${serviceName} share volume ${name}, so they all run on ${where} and move with it: to spread them, ${perReplicaAdvice(name)}`;
    }
    if (mode === "single") {
      if (previous === "shared" || home === null) return [];
      return `service ${serviceName} returns to the valid copy of volume ${name}, on node ${home.hostname}: what its replicas wrote on other nodes stays there, and "skep volume use ${id} NODE" takes such a copy instead`;
    }
    const prefix = `volume ${name} is mounted by several replicas${splitClauses[mode]}, so each node has its own data under that name`;
    return home === null
      ? `${prefix}, which is neither moved nor backed up: ${perReplicaAdvice(name)}`
      : `${prefix}: replicas on other nodes than ${home.hostname} do not see its data. The copy there stays the valid one, and the service returns to it when it has one replica`;
  });
}

function sharingModesOf(view: StoreView, service: VolumeService): Map<string, SharingMode> {
  const together = isSingleReplica(service) ? "single" : "shared";
  return new Map(
    dataVolumesOf(view, service, taskOfSlot(service, 1))
      .filter(({ isPerSlot }) => !isPerSlot)
      .map(({ name }) => [name, splitReasonOf(view, service, name) ?? together]),
  );
}

/** Warns when scaling up from one replica pins all new replicas to the node that has the service's host path data. */
export function pinnedReplicaWarnings(
  view: StoreView,
  service: VolumeService,
  before: ServiceSpec | null,
): string[] {
  const stored = view.get("service", service.id);
  const isScaledUp =
    before !== null && isSingleReplica({ spec: before }) && !isSingleReplica(service);
  if (!stored || !isScaledUp || mustSpreadReplicas(service)) return [];
  const next = { ...stored, ...service };
  return placementMountsOf(view, next, taskOfSlot(next, 1)).flatMap((hostMount) => {
    const home = ownHomeOf(view, next, hostMount.path);
    if (!home || hostMount.isPerSlot || mayFailOverWithoutData(next, hostMount)) return [];
    return `the replicas of service ${next.spec?.annotations?.name} share ${hostMount.path}, so they all run on node ${home.hostname}, and wait while that is down: add the label ${serviceLabels.hostPaths}=free to let them fail over without that data`;
  });
}
