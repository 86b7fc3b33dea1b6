import { backoffMs } from "../../../../base/async/backoff.ts";
import { byText } from "../../../../base/lists.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { isLive, isUnassigned } from "../../../../manager/orchestrator/task-queries.ts";
import {
  constraintExcludesNode,
  pathConstraintOf,
} from "../../../../model/host-paths/path-constraint.ts";
import { timestampMs } from "../../../../model/time.ts";
import { constraintsAllow } from "../../../../model/volumes/allowed-nodes.ts";
import { isDown } from "../../../../model/volumes/copies.ts";
import { homeStateOf } from "../../../../model/volumes/home-state.ts";
import { willStopMounting } from "../../../../model/volumes/planned-mounts.ts";
import { volumeNamed } from "../../../../model/volumes/task-volumes.ts";
import { nodeRefusal } from "../../../../scheduler/reservations/node-refusal.ts";
import { batchActionsMax } from "../../../../store/store.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { capabilityBlocker, sourceBlocker, spaceBlocker, targetBlocker } from "./blockers.ts";
import { canMoveForDeploy } from "./deploy-moves.ts";
import { isUnusedByOwner } from "./foreign-users.ts";
import { homeSizeOf } from "./free-space.ts";
import { ownerOf } from "./owner.ts";
import { foreignVolumesOf, placementGroupOf, usersToMoveAll } from "./placement-group.ts";
import { type TransferContext, withTransfer } from "./start-transfer.ts";
import { withPlannedConstraints } from "./stranded-users.ts";
import { type ActiveVolumeUser, isPlaced, tasksOf } from "./volume-tasks.ts";

/** The plan for a placement group: volumes that must be on one node, because tasks mount them together. */
export interface GroupPlan {
  /** The updated volumes, which are written in a single Raft entry. */
  readonly volumes: readonly Volume[];
  /** The tasks to stop in the same entry. */
  readonly stopTaskIds?: readonly string[];
  readonly wakeAtMs?: number;
}

/** Exponential backoff after a failed move. */
const retries = { initialMs: 10_000, maxMs: 10 * 60_000 };
/** The delay after a move whose copy differed from its source. Each attempt stops the tasks, and is likely to fail again. */
const dataLossRetryMs = 60 * 60_000;
/** How often a blocked move is rechecked. Capacity can free up on other nodes without any event for the volume. */
const recheckMs = 5_000;
/** The maximum number of automatic moves from one node at a time. Further groups wait. */
const movesPerNodeMax = 3;
/** The maximum number of reasons in a message. */
const reasonsMax = 3;

/** For a group with no transfer in progress: starts a move if it must leave its node, or records why it cannot. */
export function planMove(
  view: StoreView,
  group: readonly Volume[],
  context: TransferContext,
): GroupPlan {
  const { nowMs } = context;
  const blockedBy = (blocker: string, wakeAtMs?: number): GroupPlan => ({
    volumes: group.map((volume) => ({ ...volume, obstacle: blocker })),
    ...(wakeAtMs === undefined ? {} : { wakeAtMs }),
  });
  const waitWithoutBlocker = () => blockedBy("", nowMs + recheckMs);
  if (!mustMove(view, group) || !group.every((volume) => isSettled(view, volume))) {
    return blockedBy(""); // Clears any earlier blocker.
  }
  // If the group's tasks also mount volumes of other stacks, the group follows those volumes, so let them move first.
  if (foreignVolumesOf(view, group).some((volume) => isLeaving(view, volume)))
    return waitWithoutBlocker();
  const failure = group.find((volume) => volume.failure !== null)?.failure;
  const delayMs = failure?.isDataLoss ? dataLossRetryMs : backoffMs(retries, failure?.count ?? 1);
  const retryAtMs = failure ? timestampMs(failure.at) + delayMs : 0;
  if (failure?.isDataLoss && retryAtMs > nowMs) {
    const text = `its move has failed and will be tried again after an hour: ${failure.reason}; to try now, run "skep volume move ${group[0]?.id} NODE"`;
    return blockedBy(text, retryAtMs);
  }
  if (failure && retryAtMs > nowMs) {
    const text = `its move has failed ${failure.count} times and will be tried again: ${failure.reason}`;
    return blockedBy(failure.count > 1 ? text : "", retryAtMs);
  }
  const nodes = rankCandidates(view, group);
  const blockers = nodes.map(
    (node) => ownerBlocker(view, group, node) || moveBlocker(view, group, node, false),
  );
  const target = nodes.find((_, at) => blockers[at] === "");
  if (target === undefined) return blockedBy(summaryOf(blockers), nowMs + recheckMs);
  if (isAtMoveLimit(view, group)) return waitWithoutBlocker();
  return { volumes: withMoveStarted(group, target, false, context) };
}

/** Why draining its node would fail to move the volume; "" if it would succeed, or if that cannot be predicted. */
export function drainBlocker(view: StoreView, volume: Volume): string {
  const group = placementGroupOf(view, volume);
  const isStable = group.every((member) => member.transfer === null && isSettled(view, member));
  if (!isStable || foreignVolumesOf(view, group).length > 0) return "";
  const blockers: string[] = [];
  for (const node of view.all("node")) {
    if (node.id === volume.home?.nodeId) continue;
    const blocker = moveBlocker(view, group, node, false);
    if (blocker === "") return "";
    blockers.push(blocker);
  }
  return summaryOf(blockers);
}

/** Starts a move for each volume of the group that is not on the node yet. */
export function withMoveStarted(
  group: readonly Volume[],
  node: Node,
  isRequested: boolean,
  context: TransferContext,
): Volume[] {
  const plan = { id: context.newId(), kind: "TRANSFER_MOVE", node, isRequested } as const;
  return group.map((volume) =>
    volume.home?.nodeId === node.id
      ? { ...volume, obstacle: "" }
      : withTransfer(volume, plan, context),
  );
}

/** Whether the group's node is drained, or its services cannot run where the volumes are. */
export function mustMove(view: StoreView, group: readonly Volume[]): boolean {
  const users = usersToPlace(view, group);
  const [nodeId = "", ...otherNodeIds] = new Set(group.map(({ home }) => home?.nodeId));
  const node = view.get("node", nodeId);
  if (users.length === 0) return false;
  return (
    otherNodeIds.length > 0 ||
    foreignVolumesOf(view, group).some(({ home }) => home?.nodeId !== nodeId) ||
    node?.spec?.availability === "DRAIN" ||
    users.some(({ next }) => !constraintsAllow(next.spec, node)) ||
    users.some((user) => waitsForPaths(view, user, nodeId))
  );
}

/** Why the group cannot be brought to this node now; "" if it can. */
export function moveBlocker(
  view: StoreView,
  group: readonly Volume[],
  node: Node,
  isRequested: boolean,
): string {
  const moving = group.filter(({ home }) => home?.nodeId !== node.id);
  if (moving.length > batchActionsMax) return `at most ${batchActionsMax} volumes move together`;
  const ignoresPlacement = isOwnersMove(view, moving, isRequested);
  const foreignElsewhere = foreignVolumesOf(view, group).find(
    ({ home }) => home?.nodeId !== node.id,
  );
  if (foreignElsewhere !== undefined && !ignoresPlacement)
    return `its task also mounts volume ${foreignElsewhere.id} of another stack, which is on node ${foreignElsewhere.home?.hostname}`;
  return (
    moving.map((volume) => sourceBlocker(view, volume)).find((text) => text !== "") ||
    targetBlocker(view, moving, node) ||
    nodeRefusal(view, ignoresPlacement ? [] : usersToPlace(view, group), node) ||
    capabilityBlocker(node, "rsync") ||
    spaceBlocker(view, moving, node)
  );
}

/**
 * Whether this is a manual move of volumes that only other stacks mount. Those stacks' constraints are then ignored.
 */
export function isOwnersMove(
  view: StoreView,
  moving: readonly Volume[],
  isRequested: boolean,
): boolean {
  return isRequested && moving.every((volume) => isUnusedByOwner(view, volume));
}

/** The services whose constraints determine where the group goes. Each has `next`, a template of its next task. */
export function usersToPlace(view: StoreView, group: readonly Volume[]): ActiveVolumeUser[] {
  const current = usersToMoveAll(view, group).filter(
    ({ service, next }) =>
      group.some(({ name }) => volumeNamed(next, name)) ||
      view.tasksOfService(service.id).some(isLive),
  );
  // Ignore services that are about to stop mounting the volumes, unless that applies to all of them.
  const staying = current.filter(({ service }) =>
    group.some(({ name }) => !willStopMounting(view, service, name)),
  );
  // A release updates services one by one. Judge a service that is not running by the constraints that it will get, so
  // that its old ones do not block a service that is updated before it.
  const candidates = (staying.length > 0 ? staying : current).map((user) =>
    isRunning(view, user) ? user : withPlannedConstraints(view, user),
  );
  const [homeNode] = group.map((volume) => view.get("node", volume.home?.nodeId ?? ""));
  // Services that have already used the data take priority. Beside them, a new service counts only if it can run on the
  // current node, or if a deploy can move the volumes for it.
  if (!candidates.some(({ hasUsed }) => hasUsed)) return candidates;
  return candidates.filter(
    ({ hasUsed, next, service }) =>
      hasUsed ||
      constraintsAllow(next.spec, homeNode) ||
      group.some((volume) => canMoveForDeploy(view, volume, service)),
  );
}

function isRunning(view: StoreView, user: ActiveVolumeUser): boolean {
  return tasksOf(view, user).some(
    (task) => isPlaced(task) && !isDown(view.get("node", task.nodeId)),
  );
}

// A volume that only other stacks mount is not moved automatically, except in a drain.
function ownerBlocker(view: StoreView, group: readonly Volume[], target: Node): string {
  const foreign = group
    .filter(({ home }) => home?.nodeId !== target.id)
    .filter(({ home }) => view.get("node", home?.nodeId ?? "")?.spec?.availability !== "DRAIN")
    .find((volume) => isUnusedByOwner(view, volume));
  if (foreign === undefined) return "";
  return `volume ${foreign.id} belongs to stack ${ownerOf(view, foreign)}, so only "skep volume move" moves it`;
}

function isLeaving(view: StoreView, volume: Volume): boolean {
  return (
    volume.transfer !== null ||
    (volume.obstacle === "" && mustMove(view, placementGroupOf(view, volume)))
  );
}

// Only a pending task triggers a move, so that a briefly unmounted host path does not disturb running tasks.
function waitsForPaths(view: StoreView, user: ActiveVolumeUser, nodeId: string): boolean {
  const pathConstraint = pathConstraintOf(view, user.next);
  if (!pathConstraint.nodes?.length || !constraintExcludesNode(pathConstraint, nodeId))
    return false;
  return tasksOf(view, user).some((task) => isLive(task) && isUnassigned(task));
}

// Whether the home copy (the volume's one valid copy) is reachable and reported by its node. The other states need no
// blocker, because they are brief or are shown to the user elsewhere.
function isSettled(view: StoreView, { name, home }: Volume): boolean {
  const state = home && homeStateOf(view, name, home);
  if (state?.kind !== "ready" || state.node.status?.state !== "READY_NODE") return false;
  // `copyId` is "" until the node reports the copy.
  return home?.copyId !== "";
}

// Ranks the candidate nodes: no earlier failure first, then most of the group's data, then fewest tasks of its services
// and incoming transfers, then fewest tasks overall.
function rankCandidates(view: StoreView, group: readonly Volume[]): Node[] {
  const services = new Set(usersToMoveAll(view, group).map(({ service }) => service.id));
  const targets = new Map<string, string>();
  for (const { transfer } of view.all("volume")) {
    if (transfer !== null) targets.set(transfer.id, transfer.toNodeId);
  }
  const rankOf = ({ id }: Node): number[] => {
    const alreadyThere = group.filter(({ home }) => home?.nodeId === id);
    const tasks = view.tasksOfNode(id).filter(isLive);
    const incoming = [...targets.values()].filter((target) => target === id).length;
    return [
      Number(group.some(({ failure }) => failure?.toNodeId === id)),
      // The extra byte makes empty volumes count too.
      -alreadyThere.reduce((sum, volume) => sum + homeSizeOf(view, volume) + 1, 0),
      tasks.filter(({ serviceId }) => services.has(serviceId)).length + incoming,
      tasks.length,
    ];
  };
  return [...view.all("node")]
    .filter((node) => group.some(({ home }) => home?.nodeId !== node.id))
    .map((node) => ({ node, rank: rankOf(node) }))
    .sort((a, b) => compareRanks(a.rank, b.rank) || (a.node.id < b.node.id ? -1 : 1))
    .map(({ node }) => node);
}

/** Compares lexicographically. */
function compareRanks(a: readonly number[], b: readonly number[]): number {
  const differences = a.map((value, at) => value - (b[at] ?? 0));
  return differences.find((difference) => difference !== 0) ?? 0;
}

function isAtMoveLimit(view: StoreView, group: readonly Volume[]): boolean {
  const leaving = [...view.all("volume")]
    .filter(({ home }) => home?.nodeId === group[0]?.home?.nodeId)
    .flatMap(({ transfer }) => transfer?.id ?? []);
  return new Set(leaving).size >= movesPerNodeMax;
}

function summaryOf(blockers: readonly string[]): string {
  const reasons = [...new Set(blockers)].sort(byText);
  if (reasons.length === 0) return "no node can take it: the swarm has no other node";
  const rest = reasons.length > reasonsMax ? `; and ${reasons.length - reasonsMax} more` : "";
  return `no node can take it: ${reasons.slice(0, reasonsMax).join("; ")}${rest}`;
}
