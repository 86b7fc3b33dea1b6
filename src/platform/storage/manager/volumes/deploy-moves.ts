import type { Node } from "../../../../gen/skep/Node.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import {
  constraintExcludesNode,
  pathConstraintOf,
} from "../../../../model/host-paths/path-constraint.ts";
import { managedSlotOf, sharedVolumeNamesOf } from "../../../../model/mounts/managed-paths.ts";
import { volumePolicyOf } from "../../../../model/mounts/volume-policy.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { constraintsAllow } from "../../../../model/volumes/allowed-nodes.ts";
import { isDown } from "../../../../model/volumes/copies.ts";
import { namedVolumesOf, taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import { currentUsersOf, volumeOfUser, volumesOfTask } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { isForeignUser } from "./foreign-users.ts";
import { placementGroupOf, usersToMoveAll } from "./placement-group.ts";
import { withPlannedConstraints } from "./stranded-users.ts";

type JoiningService = Pick<Service, "id" | "spec" | "kept">;

/**
 * Whether a stack's volume can move for a service that starts to mount it, but cannot run on its current node. This
 * needs a node that suits all services of the volume (decision 0215).
 */
export function canMoveForDeploy(
  view: StoreView,
  volume: Volume,
  service: JoiningService,
): boolean {
  if (volume.home === null || stackOfSpec(service.spec) === "") return false;
  const name = nameOf(service);
  const nextTask = taskOfSlot(service, 1);
  const mounted = namedVolumesOf(nextTask).flatMap(
    (mount) => volumeOfUser(view, name, mount.name) ?? [],
  );
  const group = [volume, ...mounted].flatMap((member) => placementGroupOf(view, member));
  const others = usersToMoveAll(view, group).filter((user) => user.service.id !== service.id);
  // A deploy moves only the services of its own stack.
  if (others.some((user) => stackOfSpec(user.service.spec) !== stackOfSpec(service.spec)))
    return false;
  const tasks = [nextTask, ...others.map((user) => withPlannedConstraints(view, user).next)];
  const pathConstraints = tasks.map((task) => pathConstraintOf(view, task));
  // Once the service waits for the move, an outage of the target does not end the wait.
  const isWaiting = currentUsersOf(volume).includes(name);
  return [...view.all("node")].some(
    (node) =>
      (isWaiting || (!isDown(node) && node.spec?.availability === "ACTIVE")) &&
      tasks.every(({ spec }) => constraintsAllow(spec, node)) &&
      !pathConstraints.some((pathConstraint) => constraintExcludesNode(pathConstraint, node.id)) &&
      group.every((member) => canMoveTo(view, member, node, service)),
  );
}

/**
 * Whether the volume is a shared project file on a different node than the service's other data. Such a file is pinned
 * to a node by its first write, outside any deploy, so it must never make a service unschedulable.
 */
export function wouldLeaveOwnData(
  view: StoreView,
  service: JoiningService,
  volumeName: string,
  nodeId: string,
): boolean {
  const nextTask = taskOfSlot(service, 1);
  if (!sharedVolumeNamesOf(managedSlotOf(nextTask)).includes(volumeName)) return false;
  const pathConstraint = pathConstraintOf(view, nextTask);
  const hasHostPathsElsewhere =
    Boolean(pathConstraint.nodes?.length) && constraintExcludesNode(pathConstraint, nodeId);
  if (hasHostPathsElsewhere) return true;
  return volumesOfTask(view, nextTask).some(
    ({ name, home }) => name !== volumeName && home && home.nodeId !== nodeId,
  );
}

function canMoveTo(view: StoreView, volume: Volume, node: Node, service: JoiningService): boolean {
  if (volume.home === null || volume.home.nodeId === node.id) return true;
  const isNameTaken = view.volumesNamed(volume.name).some(({ home }) => home?.nodeId === node.id);
  return (
    !isNameTaken &&
    volumePolicyOf(volume.labels) !== "stay" &&
    !isForeignUser(view, volume, service)
  );
}
