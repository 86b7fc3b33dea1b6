import type { Service } from "../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import { fileVolumesOf, sharedFileNamesOf } from "../mounts/file-volumes.ts";
import { specName } from "../object-name.ts";
import { stackOfSpec } from "../releases.ts";
import { isGlobal, isGlobalJob } from "../service-mode.ts";
import { constraintsAllow } from "../volumes/allowed-nodes.ts";
import { activeCopiesOf } from "../volumes/copies.ts";
import { mustSpreadReplicas } from "../volumes/sharing.ts";
import { taskOfSlot } from "../volumes/task-volumes.ts";
import type { VolumeView } from "../volumes/volume-view.ts";
import { type FileMount, fileMountsOf } from "./file-mounts.ts";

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

/** The paths of the project files of which each replica has its own copy, if any of those has been written. */
export function filesSplitBySlot(view: VolumeView, service: Service): string[] {
  const replicas = service.spec?.replicated?.replicas ?? 0;
  if (replicas < 2 || fileMountsOf(service.spec).length === 0) return [];
  const written = Array.from({ length: replicas }, (_, index) => taskOfSlot(service, index + 1))
    .flatMap(fileVolumesOf)
    .filter(({ isShared, name }) => !isShared && hasWrites(view, name));
  return [...new Set(written.map(({ path }) => path))];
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
  const nodesOf = ({ spec: { task } }: FileMount) =>
    [...view.all("node")].filter((node) => constraintsAllow(task, node));
  const nodes = nodesOf(mount);
  if (mustSpreadReplicas({ id: "", spec })) {
    const text =
      "its replicas must run on different nodes; give it one replica, or let its replicas share a node";
    return { mount, others: [], text };
  }
  if ((isGlobal({ spec }) || isGlobalJob({ spec })) && nodes.length > 1) {
    const text =
      "it runs on several nodes; constrain it to one node, or let it write to a named volume, which each node has for itself";
    return { mount, others: [], text };
  }
  // A service that can run nowhere is in nobody's way.
  const apart = peers.filter((peer) => {
    const theirs = nodesOf(peer);
    return nodes.length > 0 && theirs.length > 0 && !theirs.some((node) => nodes.includes(node));
  });
  if (apart.length === 0) return undefined;
  const others = [...new Set(apart.map((peer) => specName(peer.spec)))];
  const text = `it has no node in common with ${others.join(", ")}; change their constraints, or mount another file`;
  return { mount, others, text };
}
