import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { type FileMount, fileMountsOf } from "../../../model/managed/file-mounts.ts";
import { fileVolumesOf, sharedFileNamesOf } from "../../../model/mounts/file-volumes.ts";
import { specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { isGlobal, isGlobalJob } from "../../../model/service-mode.ts";
import { constraintsAllow } from "../../../model/volumes/allowed-nodes.ts";
import { activeCopiesOf } from "../../../model/volumes/copies.ts";
import { mustSpreadReplicas } from "../../../model/volumes/sharing.ts";
import { taskOfSlot } from "../../../model/volumes/task-volumes.ts";
import type { VolumeView } from "../../../model/volumes/volume-view.ts";

const perNodeText =
  "it runs on several nodes; constrain it to the node whose version you want, or let it write to a named volume, which each node has for itself";
const perReplicaText =
  "each replica has its own copy; give it one replica, which has the version of the first; or let it write to a volume with {{.Task.Slot}} in its name";

/** Why the tasks of a service cannot all use the one copy of a shared project file that has been written. */
export interface FileObstacle {
  readonly mount: FileMount;
  /** The other services that are in the way. */
  readonly others: readonly string[];
  /** A clause about the service, followed by advice. */
  readonly text: string;
}

/** The obstacles among the specs of one stack. A file that nobody has written has none, since its copies are equal. */
export function fileObstaclesOf(view: VolumeView, specs: readonly ServiceSpec[]): FileObstacle[] {
  const mounts = specs.filter((spec) => sharedFileNamesOf(spec).length > 0).flatMap(fileMountsOf);
  return mounts.flatMap((mount) => {
    if (!isWritten(view, mount)) return [];
    const peers = mounts.filter(
      ({ sharedKey, service }) => sharedKey === mount.sharedKey && service !== mount.service,
    );
    return obstacleOf(view, mount, peers) ?? [];
  });
}

/** Whether a task has written to the shared volume of the mount. */
export function isWritten(view: VolumeView, { spec, sharedKey }: FileMount): boolean {
  return sharedKey !== undefined && hasWrites(view, `${stackOfSpec(spec)}_${sharedKey}`);
}

/** A written project file that is in volumes of the service's own, one for each replica or node. */
export function privateSplitOf(
  view: VolumeView,
  service: Service,
): { readonly path: string; readonly text: string } | undefined {
  const { spec } = service;
  if (fileMountsOf(spec).length === 0) return undefined;
  const replicas = spec?.replicated?.replicas ?? 0;
  const isOnSeveralNodes = isGlobal(service) && nodesOf(view, spec).length > 1;
  if (replicas < 2 && !isOnSeveralNodes) return undefined;
  const slots = isOnSeveralNodes ? [0] : Array.from({ length: replicas }, (_, index) => index + 1);
  const file = slots
    .flatMap((slot) => fileVolumesOf(taskOfSlot(service, slot)))
    .find(({ isShared, name }) => !isShared && hasWrites(view, name));
  return file && { path: file.path, text: isOnSeveralNodes ? perNodeText : perReplicaText };
}

function nodesOf(view: VolumeView, spec: ServiceSpec | null): Node[] {
  return [...view.all("node")].filter((node) => constraintsAllow(spec?.task, node));
}

function hasWrites(view: VolumeView, name: string): boolean {
  return (
    view.volumesNamed(name).some(({ home }) => home) ||
    activeCopiesOf(view.all("node"), name).some(({ copy }) => !copy.isEmpty)
  );
}

function obstacleOf(
  view: VolumeView,
  mount: FileMount,
  peers: readonly FileMount[],
): FileObstacle | undefined {
  const { spec } = mount;
  const nodes = nodesOf(view, spec);
  if (mustSpreadReplicas({ id: "", spec })) {
    const text =
      "its replicas must run on different nodes; give it one replica, or let its replicas share a node";
    return { mount, others: [], text };
  }
  if ((isGlobal({ spec }) || isGlobalJob({ spec })) && nodes.length > 1)
    return { mount, others: [], text: perNodeText };
  // A service that can run nowhere is in nobody's way.
  const apart = peers.filter((peer) => {
    const theirs = nodesOf(view, peer.spec);
    return nodes.length > 0 && theirs.length > 0 && !theirs.some((node) => nodes.includes(node));
  });
  if (apart.length === 0) return undefined;
  const others = [...new Set(apart.map((peer) => specName(peer.spec)))];
  const text = `it has no node in common with ${others.join(", ")}; change their constraints, or mount another file`;
  return { mount, others, text };
}
