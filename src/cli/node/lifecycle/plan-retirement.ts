// The decisions of `node retire`. All functions are pure.
import { type ClusterVolumeJson, isTracked } from "../../../api/wire/cluster-volume.ts";
import type { NodeJson } from "../../../api/wire/node.ts";
import type { LossJson, RiskJson } from "../../../api/wire/swarm-check.ts";
import { managersAmong } from "../plan-managers.ts";
import { isRebooting } from "../progress-labels.ts";
import { isNodeHealthy, nodeDisplayName } from "../upgrade-order.ts";

/** Returns a message if removing this manager would break quorum. Not even --force overrides this. */
export function retirementQuorumProblem(
  node: NodeJson,
  others: readonly NodeJson[],
): string | undefined {
  if (node.Spec.Role !== "manager") return undefined;
  const otherManagers = managersAmong(others);
  if (otherManagers.length === 0) {
    const command =
      others.length === 0 ? "skep node add --managers 2 ssh://HOST" : "skep node promote NODE";
    return `${nodeDisplayName(node)} is the last manager, and the swarm would end with it.\nFirst make another one with "${command}".`;
  }
  const unavailable = otherManagers.filter(
    (candidate) => !isNodeHealthy(candidate) || isRebooting(candidate),
  );
  const othersHaveQuorum = unavailable.length < otherManagers.length / 2;
  // An unhealthy manager does not contribute to the quorum, so removing it cannot hurt.
  if (!isNodeHealthy(node) || othersHaveQuorum) return undefined;
  return `Without ${nodeDisplayName(node)} the managers would have no quorum, since they cannot count on ${unavailable.map(nodeDisplayName).join(", ")}.\nFirst bring each of those back, finish its "skep node reboot", or retire it.`;
}

/**
 * The volumes whose only data is on this node. Excludes the per-node volumes of global services, which are useless
 * elsewhere.
 */
export function volumesOnlyOn(
  node: NodeJson,
  volumes: readonly ClusterVolumeJson[],
  globalServices: readonly string[],
): ClusterVolumeJson[] {
  return volumes.filter((volume) => {
    const { NodeID, State, Policy, Users } = volume;
    if (NodeID !== node.ID || State === "removing") return false;
    const isPerNode = Users.length > 0 && Users.every((user) => globalServices.includes(user));
    return isTracked(volume) || (Policy === "local" && State === "ready" && !isPerNode);
  });
}

/** Describes each volume or task that cannot be moved off the node, with a remedy. `data` is from `volumesOnlyOn`. */
export function retirementBlockers(
  node: NodeJson,
  { Unplaced, Volumes }: LossJson,
  data: readonly ClusterVolumeJson[],
): string[] {
  const name = nodeDisplayName(node);
  const volumeBlockers = ({ ID, Policy, State, Note }: ClusterVolumeJson): string[] => {
    if (Policy === "local")
      return [
        `volume ${ID} is known only to ${name}, and does not move: save it with "skep volume cp", and remove it there with "skep volume rm ${ID}"`,
      ];
    // In any other state the volume has a problem, which its `Note` describes.
    if (!["ready", "new", "moving", "restoring", "switching"].includes(State)) return [Note];
    if (node.Status.State === "down")
      return [
        `volume ${ID} is on ${name}, which is down: "skep volume ls --cluster" says how it stands`,
      ];
    return Policy === "stay"
      ? [
          `volume ${ID} has the policy stay: give its mount the label skep.volume=follow, or remove it`,
        ]
      : pinnedTexts(Volumes.filter(({ Volume }) => Volume === ID));
  };
  return [
    ...data.flatMap(volumeBlockers),
    ...Unplaced.filter(({ Cause }) => Cause === "no-node" || Cause === "host-path").map(riskText),
  ];
}

/** A line for each of these volumes that a drain could not move. */
export function pinnedTexts(volumes: LossJson["Volumes"]): string[] {
  return volumes.flatMap(({ Volume, Obstacle }) =>
    Obstacle ? `volume ${Volume} must move, but ${Obstacle}` : [],
  );
}

export function riskText({ Text, Remedy }: RiskJson): string {
  return Remedy === "" ? Text : `${Text}: ${Remedy}`;
}
