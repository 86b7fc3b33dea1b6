import { isDeepStrictEqual } from "node:util";
import { failedPrecondition } from "../../../../base/errors.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { mountsVolume } from "../../../../model/volumes/planned-mounts.ts";
import { taskOfSlot } from "../../../../model/volumes/task-volumes.ts";
import { currentUsersOf, trackedVolumesOf } from "../../../../model/volumes/tracking.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { volumeOutOfReach } from "./users.ts";

/**
 * Throws FAILED_PRECONDITION if a service starts to mount a volume, but its constraints keep it apart from the volume's
 * other services. A service that was waiting for the volume with the same constraints passes.
 */
export function checkReach(
  view: StoreView,
  { id, spec }: Pick<Service, "id" | "spec">,
  before: ServiceSpec | null,
): void {
  const service = { id, spec };
  const [was, is] = [before, spec].map((version) => version?.task?.placement?.constraints ?? []);
  for (const { name } of trackedVolumesOf(view, service, taskOfSlot(service, 1))) {
    if (isDeepStrictEqual(was, is) && mountsVolume({ id, spec: before }, name)) continue;
    const volume = volumeOutOfReach(view, service, name);
    if (volume === undefined) continue;
    throw failedPrecondition(
      `${conflictText(nameOf(service), volume)}; for separate data, give this volume another name`,
    );
  }
}

function conflictText(serviceName: string, volume: Volume): string {
  const { id, name, home } = volume;
  const others = currentUsersOf(volume).filter((user) => user !== serviceName);
  const prefix = `service ${serviceName} cannot share volume ${name} with ${others.join(", ")}`;
  return home === null
    ? `${prefix}, because their constraints allow no common node; to share the data, allow them one`
    : `${prefix}, because its constraints exclude node ${home.hostname}, which has the data; allow that node, or first allow the others a node that suits all, and run "skep volume move ${id} NODE"`;
}
