import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { TaskSpec } from "../../../../gen/skep/TaskSpec.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { managedSlotOf, sharedVolumeNamesOf } from "../../../../model/mounts/managed-paths.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { constraintsAllow } from "../../../../model/volumes/allowed-nodes.ts";
import { activeCopyOn } from "../../../../model/volumes/copies.ts";
import { declaredOwnerOf } from "../../../../model/volumes/owner.ts";
import { willStopMounting } from "../../../../model/volumes/planned-mounts.ts";
import { nodesWithData } from "../../../../model/volumes/sharing.ts";
import { taskOfSlot, volumeNamed } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { canMoveForDeploy, wouldLeaveOwnData } from "./deploy-moves.ts";
import { needsOf } from "./needs.ts";

// Each function chooses among the volumes of one name, which are sorted by id. `current` is the one that lists the service.

/** For a service without a placed task. A volume that is already on an allowed node comes first. */
export function volumeToJoin(
  view: StoreView,
  service: Pick<Service, "id" | "spec">,
  volumes: readonly Volume[],
  current: Volume | undefined,
): Volume | undefined {
  const serviceName = nameOf(service);
  const spec = service.spec?.task ?? null;
  const isOnAllowedNode = ({ name, home }: Volume) =>
    home !== null &&
    constraintsAllow(spec, view.get("node", home.nodeId)) &&
    !wouldLeaveOwnData(view, service, name, home.nodeId);
  const isWorthWaitingFor = (volume: Volume) =>
    willStopMounting(view, service, volume.name) ||
    mustWaitForOwnerData(view, volume, service) ||
    mayShare(view, withoutForeignUsers(view, volume, service), serviceName, spec) ||
    ((current === undefined || current.id === volume.id) &&
      canMoveForDeploy(view, volume, service));
  return volumes.find(isOnAllowedNode) ?? volumes.find(isWorthWaitingFor);
}

/** For a service whose tasks already use the copy on this node. */
export function volumeOnNode(volumes: readonly Volume[], nodeId: string): Volume | undefined {
  return (
    volumes.find(({ home }) => home?.nodeId === nodeId) ??
    volumes.find(({ home, transfer }) => home === null && transfer === null)
  );
}

/** For a service that can join none of the volumes. Undefined if it gets a duplicate instead. */
export function volumeToWaitFor(
  view: StoreView,
  service: Pick<Service, "id" | "spec">,
  volumes: readonly Volume[],
  current: Volume | undefined,
): Volume | undefined {
  const volume = current ?? volumes[0];
  if (volume === undefined || (volume === current && volume.id !== volume.name)) return undefined;
  // A shared project file is pinned by its first write, outside any deploy, so it must never leave a service pending.
  const sharedFiles = sharedVolumeNamesOf(managedSlotOf(taskOfSlot(service, 1)));
  const hasOwnData = nodesWithData(view, volume.name).some((node) =>
    constraintsAllow(service.spec?.task, node),
  );
  return hasOwnData || sharedFiles.includes(volume.name) ? undefined : volume;
}

// Whether the volume can end up on a node that the service may run on, without being taken from another service.
function mayShare(view: StoreView, volume: Volume, name: string, spec: TaskSpec | null): boolean {
  const others = volume.users.filter(
    ({ service, isCurrent }) => isCurrent && service !== name && stillMounts(view, service, volume),
  );
  const specOf = (service: string) => view.byName("service", service)?.spec?.task;
  if (volume.home !== null) {
    const node = view.get("node", volume.home.nodeId);
    // Constraints cannot be evaluated for a removed node, and its data may come back.
    if (node === undefined) return true;
    return !others.some(
      ({ service, hasUsed }) => hasUsed || constraintsAllow(specOf(service), node),
    );
  }
  // The volume has no home yet, so the service needs a node in common with each other user. A service that can run
  // nowhere causes no conflict.
  const nodesOf = (taskSpec: TaskSpec | null | undefined) =>
    [...view.all("node")].filter((node) => constraintsAllow(taskSpec, node));
  const allowedNodes = nodesOf(spec);
  return others.every(({ service }) => {
    const otherAllowedNodes = nodesOf(specOf(service));
    return (
      allowedNodes.length === 0 ||
      otherAllowedNodes.length === 0 ||
      otherAllowedNodes.some((node) => allowedNodes.includes(node))
    );
  });
}

// A foreign user may be deployed before the owner moves its volume to the user's node.
function mustWaitForOwnerData(
  view: StoreView,
  volume: Volume,
  service: Pick<Service, "id" | "spec">,
): boolean {
  const [owner, stack] = [declaredOwnerOf(volume), stackOfSpec(service.spec)];
  if (owner === "" || volume.home === null || ["", owner].includes(stack)) return false;
  const mount = volumeNamed(taskOfSlot(service, 1), volume.name);
  return (
    mount?.labels[stackLabel] === undefined &&
    ![...view.all("node")].some(
      (node) => constraintsAllow(service.spec?.task, node) && activeCopyOn(node, volume.name),
    )
  );
}

// Foreign users must not prevent a new service of the owning stack from getting its data.
function withoutForeignUsers(
  view: StoreView,
  volume: Volume,
  { spec }: Pick<Service, "spec">,
): Volume {
  const owner = declaredOwnerOf(volume);
  if (owner === "" || stackOfSpec(spec) !== owner) return volume;
  const isOwnerService = (name: string) =>
    ["", owner].includes(stackOfSpec(view.byName("service", name)?.spec));
  return { ...volume, users: volume.users.filter(({ service }) => isOwnerService(service)) };
}

// Checks the service itself, since the volume record may be stale right after the mount is removed.
function stillMounts(view: StoreView, serviceName: string, { name }: Volume): boolean {
  const service = view.byName("service", serviceName);
  return (
    service !== undefined &&
    !willStopMounting(view, service, name) &&
    needsOf(view, service).has(name)
  );
}
