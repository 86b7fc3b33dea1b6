import { must } from "../../base/assert.ts";
import { ClusterError } from "../../base/errors.ts";
import type { ContentChange } from "../../gen/skep/ContentChange.ts";
import type { ContentOutcome } from "../../gen/skep/ContentOutcome.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { stackOfSpec } from "../../model/releases.ts";
import { checkOwnCertificate } from "../../platform/manager/certificates/own-certificates.ts";
import { rollOut } from "../../platform/manager/control/file-rollout.ts";
import {
  type FileObject,
  type FileSpec,
  fileName,
  putVersion,
} from "../../platform/manager/stacks/file-versions/versions.ts";
import type { Transaction } from "../../store/store-view.ts";
import type { FileTable } from "../common/file-references.ts";

export interface FileUpdate {
  readonly table: FileTable;
  readonly stored: FileObject;
  readonly wanted: FileSpec;
  readonly change: ContentChange | null | undefined;
}

/**
 * Updates the labels of a secret or config, or with `change` also its content. Returns the id of the current version.
 * Throws INVALID_ARGUMENT for what may not change, and the errors of `putVersion`.
 */
export function changeFile(
  tx: Transaction,
  { table, stored, wanted, change }: FileUpdate,
  context: { readonly nowMs: number; newId(): string },
): { readonly id: string; readonly content?: ContentOutcome } {
  const name = fileName(stored);
  if (stored.superseded) {
    const text = `${table} ${stored.id} is an earlier version of ${name}; update ${name} instead`;
    throw new ClusterError("INVALID_ARGUMENT", text);
  }
  if (fileName({ spec: wanted }) !== name) throw onlyLabels("");
  const spec = must(stored.spec, "the spec");
  // Two stacks may give their files the same name by accident.
  if (!change || ![stackOfSpec(stored.spec), ""].includes(change.deployedStack)) {
    if (wanted.data.length > 0 && Buffer.compare(wanted.data, spec.data) !== 0) {
      const foreign = change ? `${name} does not belong to stack ${change.deployedStack}: ` : "";
      throw onlyLabels(`; ${foreign}change the data with "skep ${table} update ${name} FILE"`);
    }
    const labelled = { ...spec, annotations: wanted.annotations };
    if (table === "secret") checkOwnCertificate(labelled, spec, context.nowMs);
    tx.update(table, { ...stored, spec: labelled });
    return { id: stored.id };
  }
  const { id, outcome } = putVersion(tx, table, wanted, context);
  const isChanged = outcome === "changed";
  const { deployedStack, isLimited, serviceIds } = change;
  if (deployedStack !== "" && !isChanged) return { id };
  const isOutside = (service: Service) =>
    deployedStack === "" || stackOfSpec(service.spec) !== deployedStack;
  const isAllowed = (service: Service) => !isLimited || serviceIds.includes(service.id);
  const { updated, kept } = rollOut(tx, table, id, (one) => isOutside(one) && isAllowed(one));
  const updatedServices = namesOf(updated);
  return {
    id,
    content: { isChanged, updatedServices, keptServices: namesOf(kept.filter(isOutside)) },
  };
}

// Clients know the first words from Docker.
function onlyLabels(advice: string): ClusterError {
  return new ClusterError("INVALID_ARGUMENT", `only updates to Labels are allowed${advice}`);
}

function namesOf(services: readonly Service[]): string[] {
  return services.map(({ spec }) => spec?.annotations?.name ?? "").sort();
}
