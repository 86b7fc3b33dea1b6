import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { matchesConstraints, parseConstraint } from "../../../model/constraint.ts";
import { specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { atLeast } from "../../../model/task-state.ts";
import { currentUsersOf } from "../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { DelegatedLogins } from "./delegated-logins.ts";

/**
 * The registry login with which a node may pull an image, or "". The caller has already authorized the node to read the
 * image. A service's stored login is only returned for replication (`imageOrders`), since tasks carry it themselves.
 */
export function pullLogin(
  view: StoreView,
  delegated: Pick<DelegatedLogins, "find">,
  nodeId: string,
  reference: string,
): string {
  const node = view.get("node", nodeId);
  if (node === undefined) return "";
  const withImage = [...view.all("service")].filter(
    (service) => service.spec?.task?.container?.image === reference && maySeeLogin(node, service),
  );
  const replicatedHere = node.imageOrders.some((order) => order.reference === reference)
    ? withImage
    : [];
  const tasks = view
    .tasksOfNode(nodeId)
    .filter(({ desiredState }) => !atLeast(desiredState, "SHUTDOWN"));
  const incomingServiceNames = [...view.all("volume")]
    .filter(({ transfer }) => transfer?.toNodeId === nodeId)
    .flatMap(currentUsersOf);
  const withTaskUsingImage = tasks
    .filter(({ spec }) => spec?.container?.image === reference)
    .flatMap(
      ({ serviceId, spec }) => view.get("service", spec?.oneOff?.serviceId ?? serviceId) ?? [],
    );
  // Services that will need the image here: in an update of their task, or once their volume has arrived.
  const needingImageSoon = withImage.filter(
    ({ id, spec }) =>
      tasks.some(({ serviceId }) => serviceId === id) ||
      incomingServiceNames.includes(specName(spec)),
  );
  // Only use logins of services that need the image on this node, since another stack may use the same image.
  const services = [...withTaskUsingImage, ...needingImageSoon, ...replicatedHere];
  const logins = [
    ...services.map(({ spec }) => delegated.find(stackOfSpec(spec), reference)),
    ...replicatedHere.map(({ spec }) => spec?.task?.container?.registryAuth),
  ];
  return logins.find(Boolean) ?? "";
}

/** A worker that is excluded by a service's constraints never gets that service's login. */
export function maySeeLogin(node: Node, { spec }: Service): boolean {
  const constraints = (spec?.task?.placement?.constraints ?? []).map(parseConstraint);
  return node.role === "MANAGER" || matchesConstraints(constraints, node);
}
