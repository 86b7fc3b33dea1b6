import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { matchesConstraints, parseConstraint } from "../../model/constraint.ts";
import { stackOfSpec } from "../../model/releases.ts";
import type { StoreView } from "../../store/store-view.ts";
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
  const tasks = view.tasksOfNode(nodeId).filter(({ spec }) => spec?.container?.image === reference);
  const isOrdered = node.imageOrders.some((order) => order.reference === reference);
  const users = [...view.all("service")].filter(
    (service) =>
      tasks.some(({ serviceId }) => serviceId === service.id) ||
      (service.spec?.task?.container?.image === reference && maySeeLogin(node, service)),
  );
  const stored = users
    .map(({ spec }) => spec?.task?.container)
    .filter((one) => isOrdered && one?.image === reference);
  const logins = [
    ...users.map(({ spec }) => lent.find(stackOfSpec(spec), reference)),
    ...stored.map((one) => one?.registryAuth),
  ];
  return logins.find(Boolean) ?? "";
}

/** Pure: a worker that the constraints of a service exclude never gets its login. */
export function maySeeLogin(node: Node, { spec }: Service): boolean {
  const constraints = (spec?.task?.placement?.constraints ?? []).map(parseConstraint);
  return node.role === "MANAGER" || matchesConstraints(constraints, node);
}
