import { must } from "../../../base/assert.ts";
import type { ContentChange } from "../../../gen/skep/ContentChange.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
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
import { withRunEffect } from "../../../manager/orchestrator/runs/run-effect.ts";
import { decideRun } from "../../../manager/orchestrator/runs/run-facts.ts";
import { withServedImages } from "../../../manager/orchestrator/served-images/served-record.ts";
import { nameOf, specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import type { Transaction } from "../../../store/store-view.ts";
import { deployedContent } from "../../secrets/manager/deployed-content.ts";
import { putVersion } from "../../secrets/manager/versions.ts";
import { recordManualChange } from "./releases/manual-changes.ts";
import { passToReleases } from "./releases/rotations.ts";

/**
 * Switches the services selected by `isChosen` to version `id` of a secret or config. Returns the updated services and
 * those left on another version. Jobs and run-once services do not run.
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
    const amend = (before: ServiceSpec) =>
      withFileIds(before, table, ([used]) => (otherVersionIds.has(used) ? id : used));
    const spec = amend(must(service.spec, "the service's spec"));
    checkVariables(tx, spec);
    const recorded = withServedImages(tx, service, write.nowMs);
    const written = withUpdatedSpec(
      recorded,
      spec,
      rolloutStateOf(tx, service, write.nowMs),
      write,
    );
    // The remaining attempts of a run get the new version too, since the earlier one may no longer be valid.
    const rotation = { ...write, cause: "rotation", amend } as const;
    tx.update(
      "service",
      withRunEffect(service, written, decideRun(tx, service, spec, rotation), rotation),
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
  const { deployedStack, isLimited, serviceIds } = change;
  const isDeploy = deployedStack !== "";
  const deployed = isDeploy ? deployedContent(tx, table, requested) : undefined;
  const spec = deployed?.spec ?? requested;
  const { id, outcome } = putVersion(tx, table, spec, context, deployed?.sources);
  const isChanged = outcome === "changed";
  const isKept = deployed?.verdict === "stale";
  if (isDeploy && !isChanged && !isKept) return { id };
  if (isDeploy && !isChanged)
    return { id, content: { isChanged, isKept, updatedServices: [], keptServices: [] } };
  // A deploy updates its own stack's services itself, so only other services are updated here.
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
  if (isChanged)
    passToReleases(tx, { table, name: nameOf(stored), id }, (serviceId) =>
      skipped.some((service) => service.id === serviceId),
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
