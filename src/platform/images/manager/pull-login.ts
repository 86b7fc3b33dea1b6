import type { Node } from "../../../gen/skep/Node.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import { matchesConstraints, parseConstraint } from "../../../model/constraint.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { atLeast } from "../../../model/task-state.ts";
import type { StoreView } from "../../../store/store-view.ts";
import type { DelegatedLogins } from "./delegated-logins.ts";
import type { Prefetch } from "./prefetch/plan-prefetches.ts";

/**
 * The registry login with which a node may pull an image, or "". The caller has already authorized the node to read the
 * image. A service's stored login is only returned for replication (`imageOrders`). Tasks and prefetches carry theirs.
 */
export function pullLogin(
  view: StoreView,
  delegated: Pick<DelegatedLogins, "find">,
  nodeId: string,
  reference: string,
  prefetches: readonly Prefetch[] = [],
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
  const withTaskUsingImage = tasks
    .filter(({ spec }) => spec?.container?.image === reference)
    .flatMap(
      ({ serviceId, spec }) => view.get("service", spec?.oneOff?.serviceId ?? serviceId) ?? [],
    );
  // Only use logins of services that need the image on this node, since another stack may use the same image.
  const stacks = [
    ...withTaskUsingImage.map(({ spec }) => stackOfSpec(spec)),
    ...prefetches.flatMap((prefetch) => (prefetch.reference === reference ? prefetch.stack : [])),
    ...replicatedHere.map(({ spec }) => stackOfSpec(spec)),
  ];
  const logins = [
    ...stacks.map((stack) => delegated.find(stack, reference)),
    ...replicatedHere.map(({ spec }) => spec?.task?.container?.registryAuth),
  ];
  return logins.find(Boolean) ?? "";
}

/** A worker that is excluded by a service's constraints never gets that service's login. */
export function maySeeLogin(node: Node, { spec }: Service): boolean {
  const constraints = (spec?.task?.placement?.constraints ?? []).map(parseConstraint);
  return node.role === "MANAGER" || matchesConstraints(constraints, node);
}
