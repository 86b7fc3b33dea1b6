// The decisions of `node reboot`. All functions are pure.
import type { NodeJson } from "../../../api/wire/node.ts";
import type { LossJson } from "../../../api/wire/swarm-check.ts";
import { managersAmong } from "../plan-managers.ts";
import { isRebooting, type RebootMark, rebootMarkOf } from "../progress-labels.ts";
import { isNodeHealthy, nodeDisplayName } from "../upgrade-order.ts";

/**
 * Returns a message if rebooting the node would break quorum. A sole manager is exempt, since it could otherwise never
 * get a new kernel.
 */
export function quorumProblem(node: NodeJson, nodes: readonly NodeJson[]): string | undefined {
  const otherManagers = managersAmong(nodes).filter(({ ID }) => ID !== node.ID);
  const unhealthy = otherManagers.filter((candidate) => !isNodeHealthy(candidate));
  const managerCount = otherManagers.length + 1;
  const healthyOthers = otherManagers.length - unhealthy.length;
  // If all others are healthy, even two managers are fine, because the node is demoted first.
  const isSafe = unhealthy.length === 0 || healthyOthers > managerCount / 2;
  if (node.Spec.Role !== "manager" || isSafe) return undefined;
  return `its reboot would cost the quorum, since these managers do not work: ${unhealthy.map(nodeDisplayName).join(", ")}.\nBring them back, or give them up with "skep node retire".`;
}

/** Returns a message if a node outside `targets` is rebooting. Only one node in the swarm may reboot at a time. */
export function concurrentRebootProblem(
  targets: readonly NodeJson[],
  nodes: readonly NodeJson[],
): string | undefined {
  const other = nodes.find(
    (node) => isRebooting(node) && !targets.some(({ ID }) => ID === node.ID),
  );
  if (other === undefined) return undefined;
  const name = nodeDisplayName(other);
  return `the reboot of ${name} is not finished.\nUnless somebody is at it, finish it with "skep node reboot ${name}", or give the host up with "skep node retire ${name}".`;
}

/** Plans the steps before the node's reboot, including those recorded by an earlier run. */
export function planRebootSteps(
  node: NodeJson,
  nodes: readonly NodeJson[],
  { Volumes, Unplaced }: LossJson,
  movesVolumes: boolean,
): RebootMark["steps"] {
  const steps = new Set(rebootMarkOf(node)?.steps).add("begun");
  // `Unplaced` are the tasks that no other node would take. Moving volumes helps those that are held by a volume.
  const canMoveTasks = movesVolumes
    ? Unplaced.every(({ Cause }) => Cause === "volume")
    : Volumes.length === 0 && Unplaced.length === 0;
  const hasOtherActiveNode = nodes.some(
    (candidate) =>
      candidate.ID !== node.ID &&
      isNodeHealthy(candidate) &&
      candidate.Spec.Availability === "active",
  );
  if (
    node.Spec.Availability === "active" &&
    isNodeHealthy(node) &&
    canMoveTasks &&
    hasOtherActiveNode
  )
    steps.add("drained");
  // With two managers, losing one breaks quorum. Demoting it first leaves a working single-manager cluster.
  if (node.Spec.Role === "manager" && managersAmong(nodes).length === 2) steps.add("demoted");
  return [...steps];
}
