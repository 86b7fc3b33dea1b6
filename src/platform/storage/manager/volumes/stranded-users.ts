import type { Node } from "../../../../gen/skep/Node.ts";
import { matchesConstraints, parseConstraint } from "../../../../model/constraint.ts";
import {
  constraintExcludesNode,
  pathConstraintOf,
} from "../../../../model/host-paths/path-constraint.ts";
import { plannedSpecOf } from "../../../../model/volumes/planned-mounts.ts";
import { nodeRefusal } from "../../../../scheduler/reservations/node-refusal.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import type { ActiveVolumeUser } from "./volume-tasks.ts";

// A volume's users (the services that mount it) are stranded if no available node can run them all, as after losing the
// only node that their constraints allow.

/** Whether no available node can run all these users. */
export function areStranded(view: StoreView, users: readonly ActiveVolumeUser[]): boolean {
  return [...view.all("node")].every((node) => nodeRefusal(view, users, node) !== "");
}

/** Why the users could not run on the node even if their constraints and host paths were changed; "" if they could. */
export function capacityBlocker(
  view: StoreView,
  users: readonly ActiveVolumeUser[],
  node: Node,
): string {
  const relaxed = users
    // Users that their host paths exclude from the node are left out of the check.
    .filter(({ next }) => !constraintExcludesNode(pathConstraintOf(view, next), node.id))
    .map((user) => withConstraints(user, []));
  return nodeRefusal(view, relaxed, node);
}

/** The user with the constraints that it will have once the current release finishes. */
export function withPlannedConstraints(view: StoreView, user: ActiveVolumeUser): ActiveVolumeUser {
  return withConstraints(
    user,
    plannedSpecOf(view, user.service)?.task?.placement?.constraints ?? [],
  );
}

/** The user's constraints that the node does not meet. */
export function unmetConstraints({ next }: ActiveVolumeUser, node: Node): string[] {
  const constraints = next.spec?.placement?.constraints ?? [];
  return constraints.filter((text) => !matchesConstraints([parseConstraint(text)], node));
}

/** Stably sorts the nodes by how many of the users' constraints they violate, fewest first. */
export function byUnmetConstraints(
  nodes: readonly Node[],
  users: readonly ActiveVolumeUser[],
): Node[] {
  return nodes
    .map((node) => ({ node, count: users.flatMap((user) => unmetConstraints(user, node)).length }))
    .sort((a, b) => a.count - b.count)
    .map(({ node }) => node);
}

function withConstraints(user: ActiveVolumeUser, constraints: string[]): ActiveVolumeUser {
  const { spec } = user.service;
  if (!spec?.task?.placement) return user;
  const task = { ...spec.task, placement: { ...spec.task.placement, constraints } };
  return {
    ...user,
    service: { ...user.service, spec: { ...spec, task } },
    next: { ...user.next, spec: task },
  };
}
