import { must } from "../../../base/assert.ts";
import type { ContentChange } from "../../../gen/skep/ContentChange.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import {
  type FileTable,
  versionsOf,
  withFileIds,
} from "../../../manager/common/file-references.ts";
import { isPendingDelete } from "../../../manager/common/resolve.ts";
import type { ChangedFile, FileUpdate } from "../../../manager/control/admission.ts";
import { checkVariables } from "../../../manager/control/service-references.ts";
import type { Authorship } from "../../../manager/orchestrator/revisions/next-history.ts";
import { withUpdatedSpec } from "../../../manager/orchestrator/revisions/replace-spec.ts";
import { rolloutStateOf } from "../../../manager/orchestrator/rollout-state.ts";
import { nameOf, specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import type { Transaction } from "../../../store/store-view.ts";
import { recordManualChange } from "../releases/manual-changes.ts";
import { putVersion } from "../stacks/file-versions/versions.ts";

/**
 * Switches the services selected by `isChosen` to version `id` of a secret or config. Returns the updated services and
 * those left on another version. Jobs are not rerun; their next run uses the new version.
 */
export function rollOut(
  tx: Transaction,
  table: FileTable,
  id: string,
  isChosen: (service: Service) => boolean,
  write: Authorship,
): { readonly updated: Service[]; readonly skipped: Service[] } {
  const name = nameOf(must(tx.get(table, id), `the ${table}`));
  const otherVersionIds = new Set(versionsOf(tx, table, name).map((version) => version.id));
  otherVersionIds.delete(id);
  const found = [...otherVersionIds].flatMap((other) =>
    table === "secret" ? tx.servicesUsingSecret(other) : tx.servicesUsingConfig(other),
  );
  const consumers = [...new Set(found)].filter((service) => !isPendingDelete(service));
  const updated = consumers.filter(isChosen);
  for (const service of updated) {
    const before = must(service.spec, "the service's spec");
    const spec = withFileIds(before, table, ([used]) => (otherVersionIds.has(used) ? id : used));
    checkVariables(tx, spec);
    tx.update(
      "service",
      withUpdatedSpec(service, spec, rolloutStateOf(tx, service, write.nowMs), write),
    );
  }
  return { updated, skipped: consumers.filter((service) => !updated.includes(service)) };
}

/**
 * Stores a new version of a secret or config, and updates the services that use it. Throws the errors of `putVersion`.
 */
export function changeContent(
  tx: Transaction,
  { table, stored, requested, byHand, ...context }: FileUpdate,
  change: ContentChange,
): ChangedFile {
  const { id, outcome } = putVersion(tx, table, requested, context);
  const isChanged = outcome === "changed";
  const { deployedStack, isLimited, serviceIds } = change;
  // A deploy updates its own stack's services itself, so only other services are updated here.
  const isDeploy = deployedStack !== "";
  if (isDeploy && !isChanged) return { id };
  const isOutsideDeploy = (service: Service) =>
    !isDeploy || stackOfSpec(service.spec) !== deployedStack;
  const isAllowed = (service: Service) => !isLimited || serviceIds.includes(service.id);
  const { updated, skipped } = rollOut(
    tx,
    table,
    id,
    (service) => isOutsideDeploy(service) && isAllowed(service),
    { nowMs: context.nowMs, author: byHand?.user ?? "" },
  );
  if (isChanged) recordManualChange(tx, table, stored.spec, byHand, context.nowMs);
  const updatedServices = namesOf(updated);
  return {
    id,
    content: { isChanged, updatedServices, keptServices: namesOf(skipped.filter(isOutsideDeploy)) },
  };
}

function namesOf(services: readonly Service[]): string[] {
  return services.map(({ spec }) => specName(spec)).sort();
}
