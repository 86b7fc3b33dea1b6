import { overlapsAny } from "../../../../api/syntax/storage-path.ts";
import { must } from "../../../../base/assert.ts";
import type { DockerDeploy } from "../../../../gen/skep/DockerDeploy.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { heldPathsOf } from "../../../../model/handover/bars.ts";
import { namesOf } from "../../../../model/handover/storages.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { areAlike, nameOf, overlap, usesOf } from "./edit.ts";
import { otherServicesInStack, takeOver } from "./take-over.ts";

// `docker stack deploy` sends its services one by one in any order, and drops the warnings for a new one. So a renamed
// service looks like an added one until the deploy has ended without naming the old one (decision 0122).

/** Bars a service that a deploy has just created, if it may be another one under a new name. */
export function holdBack(tx: Transaction, id: string, { serviceIds }: DockerDeploy): void {
  const service = must(tx.get("service", id), "the new service");
  const conflicts = conflictsOf(tx, service, serviceIds);
  if (conflicts[0] === undefined) return;
  const yielded = [...new Set(conflicts.map(({ path }) => path))];
  const handover = {
    awaitedServiceIds: [],
    ...service.handover,
    yielded,
    heldBackBy: conflicts[0].name,
  };
  tx.update("service", { ...service, handover });
}

/** After a write of the service `id`, starts held services whose conflict has ended, or turns out to be intended. */
export function endHolds(tx: Transaction, id: string, deploy?: DockerDeploy | null): void {
  const written = [...(deploy?.serviceIds ?? []), id];
  const held = [...tx.all("service")].filter(
    (service) => service.handover?.heldBackBy && !service.pendingDelete,
  );
  for (const service of held) {
    if (conflictsOf(tx, service, written.includes(service.id) ? written : []).length > 0) continue;
    tx.update("service", { ...service, ...takeOver(tx, service, service.handover?.yielded ?? []) });
  }
}

function conflictsOf(
  view: StoreView,
  service: Service,
  inSameFiles: readonly string[],
): { name: string; path: string }[] {
  const usesBy = ({ spec }: Service) => usesOf(spec ? [spec] : []);
  const own = usesBy(service);
  if (own.length === 0) return [];
  return otherServicesInStack(view, service)
    .filter(({ id }) => !inSameFiles.includes(id))
    .flatMap((other) => usesBy(other).filter(({ path }) => overlapsAny(path, heldPathsOf(other))))
    .flatMap((theirs) =>
      own
        .filter((use) => overlap(view.all("node"), use, theirs) && areAlike(use, theirs))
        .flatMap(namesOf)
        .map((path) => ({ name: nameOf(theirs.spec), path })),
    );
}
