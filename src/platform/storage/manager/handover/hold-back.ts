import { overlapsAny } from "../../../../api/syntax/storage-path.ts";
import { must } from "../../../../base/assert.ts";
import type { DockerDeploy } from "../../../../gen/skep/DockerDeploy.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { heldPathsOf } from "../../../../model/handover/fencing.ts";
import { storageAliasesOf } from "../../../../model/handover/storages.ts";
import { specName } from "../../../../model/object-name.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { runSameProgram, storagesOverlap, storageUsesOf } from "./edit.ts";
import { otherServicesInStack, takeOver } from "./take-over.ts";

// `docker stack deploy` sends services one at a time, in any order, and discards warnings for new ones. So a renamed
// service is indistinguishable from an added one until the deploy ends without mentioning the old name. Meanwhile the
// new service is held back, so that the two do not write to the same data (decision 0122).

/** Blocks a newly created service from running if it may be an existing service under a new name. */
export function holdBack(tx: Transaction, id: string, { serviceIds }: DockerDeploy): void {
  const service = must(tx.get("service", id), "the new service");
  const conflicts = conflictsOf(tx, service, serviceIds);
  if (conflicts[0] === undefined) return;
  // The paths that the new service leaves to the existing ones.
  const yielded = [...new Set(conflicts.map(({ path }) => path))];
  const handover = {
    awaitedServiceIds: [],
    ...service.handover,
    yielded,
    heldBackBy: conflicts[0].name,
  };
  tx.update("service", { ...service, handover });
}

/** After service `id` is written, releases held services whose conflict is gone or turns out to be intentional. */
export function endHolds(tx: Transaction, id: string, deploy?: DockerDeploy | null): void {
  const written = [...(deploy?.serviceIds ?? []), id];
  const held = tx.servicesWith("held-back").filter(({ pendingDelete }) => !pendingDelete);
  for (const service of held) {
    // Services of one deploy share their data on purpose.
    const deployedTogether = written.includes(service.id) ? written : [];
    if (conflictsOf(tx, service, deployedTogether).length > 0) continue;
    tx.update("service", { ...service, ...takeOver(tx, service, service.handover?.yielded ?? []) });
  }
}

function conflictsOf(
  view: StoreView,
  service: Service,
  deployedTogether: readonly string[],
): { name: string; path: string }[] {
  const usesBy = ({ spec }: Service) => storageUsesOf(spec ? [spec] : []);
  const uses = usesBy(service);
  if (uses.length === 0) return [];
  return otherServicesInStack(view, service)
    .filter(({ id }) => !deployedTogether.includes(id))
    .flatMap((other) => usesBy(other).filter(({ path }) => overlapsAny(path, heldPathsOf(other))))
    .flatMap((otherUse) =>
      uses
        .filter(
          (use) =>
            storagesOverlap(view.all("node"), use, otherUse) && runSameProgram(use, otherUse),
        )
        .flatMap(storageAliasesOf)
        .map((path) => ({ name: specName(otherUse.spec), path })),
    );
}
