import type { Node } from "../../gen/skep/Node.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { UpcomingImage } from "../../gen/skep/UpcomingImage.ts";
import { matchesConstraints, parseConstraint } from "../../model/constraint.ts";
import { atLeast } from "../../model/task-state.ts";
import type { StoreView } from "../../store/store-view.ts";

/** Further images are fetched when their tasks arrive. */
const imagesMax = 16;

/** Pure: the image to which a running update or rollback brings a service; "" if there is none, or it is not new. */
export function upcomingImageOf({ spec, previousSpec, updateStatus }: Service): string {
  const isUpdating =
    updateStatus?.state === "UPDATING" || updateStatus?.state === "ROLLBACK_STARTED";
  const image = spec?.task?.container?.image ?? "";
  return isUpdating && image !== previousSpec?.task?.container?.image ? image : "";
}

/** Pure: the new images of the services that a node runs and may go on running. It may fetch them ahead of its turn. */
export function upcomingImages(view: StoreView, nodeId: string): UpcomingImage[] {
  const node = view.get("node", nodeId);
  if (!node?.description?.images || node.spec?.availability !== "ACTIVE") return [];
  const images = new Map<string, UpcomingImage>();
  for (const { serviceId, desiredState } of view.tasksOfNode(nodeId)) {
    const service = atLeast(desiredState, "SHUTDOWN") ? undefined : view.get("service", serviceId);
    const reference = service === undefined ? "" : upcomingImageOf(service);
    if (service === undefined || reference === "" || images.has(reference)) continue;
    const registryAuth = service.spec?.task?.container?.registryAuth ?? "";
    if (mayRunOn(service, node)) images.set(reference, { reference, registryAuth });
  }
  return [...images.values()]
    .sort((a, b) => a.reference.localeCompare(b.reference))
    .slice(0, imagesMax);
}

function mayRunOn({ spec }: Service, node: Node): boolean {
  return matchesConstraints((spec?.task?.placement?.constraints ?? []).map(parseConstraint), node);
}
