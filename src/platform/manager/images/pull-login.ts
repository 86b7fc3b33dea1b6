import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { matchesConstraints, parseConstraint } from "../../../model/constraint.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { atLeast } from "../../../model/task-state.ts";
import { currentUsersOf } from "../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { LentLogins } from "./lent-logins.ts";

/**
 * Pure: the login with which a node may pull an image; "" if there is none. The caller has checked that the node may
 * read the image. A task brings the stored login of its service along, but the order for a copy does not.
 */
export function pullLogin(
  view: StoreView,
  lent: Pick<LentLogins, "find">,
  nodeId: string,
  reference: string,
): string {
  const node = view.get("node", nodeId);
  if (node === undefined) return "";
  const named = [...view.all("service")].filter(
    (service) => service.spec?.task?.container?.image === reference && maySeeLogin(node, service),
  );
  const copied = node.imageOrders.some((order) => order.reference === reference) ? named : [];
  const tasks = view
    .tasksOfNode(nodeId)
    .filter(({ desiredState }) => !atLeast(desiredState, "SHUTDOWN"));
  const arriving = [...view.all("volume")]
    .filter(({ transfer }) => transfer?.toNodeId === nodeId)
    .flatMap(currentUsersOf);
  // Only the services for which this node needs the image count. Another stack may name the same one.
  const users = [
    ...tasks
      .filter(({ spec }) => spec?.container?.image === reference)
      .flatMap(
        ({ serviceId, spec }) => view.get("service", spec?.oneOff?.serviceId ?? serviceId) ?? [],
      ),
    ...named.filter(
      ({ id, spec }) =>
        tasks.some(({ serviceId }) => serviceId === id) ||
        arriving.includes(spec?.annotations?.name ?? ""),
    ),
    ...copied,
  ];
  const logins = [
    ...users.map(({ spec }) => lent.find(stackOfSpec(spec), reference)),
    ...copied.map(({ spec }) => spec?.task?.container?.registryAuth),
  ];
  return logins.find(Boolean) ?? "";
}

/** Pure: a worker that the constraints of a service exclude never gets its login. */
export function maySeeLogin(node: Node, { spec }: Service): boolean {
  const constraints = (spec?.task?.placement?.constraints ?? []).map(parseConstraint);
  return node.role === "MANAGER" || matchesConstraints(constraints, node);
}
