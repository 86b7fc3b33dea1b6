import { isDeepStrictEqual } from "node:util";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { excludes, pathLimitOf } from "../../../../model/host-paths/path-limit.ts";
import { composeSlotOf, sharedVolumeNamesOf } from "../../../../model/mounts/managed-paths.ts";
import { policyOf } from "../../../../model/mounts/volume-policy.ts";
import { releasesOf, stackOfSpec } from "../../../../model/releases.ts";
import { allows } from "../../../../model/volumes/allowed-nodes.ts";
import { isDown } from "../../../../model/volumes/copies.ts";
import { mountsVolume } from "../../../../model/volumes/giving-up.ts";
import { namedVolumesOf, taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import { currentUsersOf, volumeOfUser, volumesOfTask } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { isForeignUser } from "./foreign-users.ts";
import { placementGroupOf, usersToMoveAll } from "./placement-group.ts";
import { withPlannedConstraints } from "./stranded-users.ts";

type NewUser = Pick<Service, "id" | "spec" | "kept">;

/**
 * Pure: whether `skep deploy` brings the volume to a new user whose constraints exclude its node. That needs a node which
 * suits all users. Otherwise, and with Swarm's commands, the service gets a duplicate volume (decision 0215).
 */
export function canMoveForDeploy(view: StoreView, volume: Volume, service: NewUser): boolean {
  if (volume.home === null || !isMountedByRelease(view, service, volume.name)) return false;
  const name = service.spec?.annotations?.name ?? "";
  const next = taskOfSlot(service, 1);
  const mounted = namedVolumesOf(next).flatMap(
    (mount) => volumeOfUser(view, name, mount.name) ?? [],
  );
  const group = [volume, ...mounted].flatMap((member) => placementGroupOf(view, member));
  const others = usersToMoveAll(view, group).filter((user) => user.service.id !== service.id);
  // A deploy moves only the services of its own stack.
  if (others.some((user) => stackOfSpec(user.service.spec) !== stackOfSpec(service.spec)))
    return false;
  const tasks = [next, ...others.map((user) => withPlannedConstraints(view, user).next)];
  const pathLimits = tasks.map((task) => pathLimitOf(view, task));
  // Once the service waits for the move, an outage of the target must not give it an empty duplicate.
  const isWaiting = currentUsersOf(volume).includes(name);
  return [...view.all("node")].some(
    (node) =>
      (isWaiting || (!isDown(node) && node.spec?.availability === "ACTIVE")) &&
      tasks.every(({ spec }) => allows(spec, node)) &&
      !pathLimits.some((limit) => excludes(limit, node.id)) &&
      group.every((member) => mayGoTo(view, member, node, service)),
  );
}

/**
 * Pure: whether the volume is a shared project file, and the service's other data is not on the file's node. The file
 * gets its home at its first write, outside any deploy, so it must never leave a service without a node.
 */
export function wouldLeaveOwnData(
  view: StoreView,
  service: NewUser,
  volumeName: string,
  nodeId: string,
): boolean {
  const next = taskOfSlot(service, 1);
  if (!sharedVolumeNamesOf(composeSlotOf(next)).includes(volumeName)) return false;
  const limit = pathLimitOf(view, next);
  return (
    (Boolean(limit.nodes?.length) && excludes(limit, nodeId)) ||
    volumesOfTask(view, next).some(
      ({ name, home }) => name !== volumeName && home && home.nodeId !== nodeId,
    )
  );
}

// A mount or constraint that `service update` or `stack deploy` has added since the release keeps Swarm's meaning.
function isMountedByRelease(view: StoreView, service: NewUser, volumeName: string): boolean {
  const [release] = releasesOf(view, stackOfSpec(service.spec));
  const spec = release?.steps.find(({ name }) => name === service.spec?.annotations?.name)?.spec;
  if (!spec || !mountsVolume({ ...service, spec }, volumeName)) return false;
  return isDeepStrictEqual(
    spec.task?.placement?.constraints,
    service.spec?.task?.placement?.constraints,
  );
}

function mayGoTo(view: StoreView, volume: Volume, node: Node, service: NewUser): boolean {
  if (volume.home === null || volume.home.nodeId === node.id) return true;
  const isNameTaken = view.volumesNamed(volume.name).some(({ home }) => home?.nodeId === node.id);
  return (
    !isNameTaken && policyOf(volume.labels) !== "stay" && !isForeignUser(view, volume, service)
  );
}
