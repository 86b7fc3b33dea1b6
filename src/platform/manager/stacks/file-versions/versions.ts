import { isDeepStrictEqual } from "node:util";
import { must } from "../../../../base/assert.ts";
import { ClusterError } from "../../../../base/errors.ts";
import type { FileTable } from "../../../../manager/common/file-references.ts";
import {
  type FileObject,
  type FileSpec,
  versionsOf,
} from "../../../../manager/common/file-references.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { toTimestamp } from "../../../../model/time.ts";
import { validateConfigSpec } from "../../../../model/validate/config.ts";
import { validateSecretSpec } from "../../../../model/validate/secret.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { checkUserCertificate } from "../../certificates/user-certificates.ts";
import { checkNotForRepository } from "../../data/repository/spec.ts";
import { checkContentForRoutes } from "./route-files.ts";

export interface PutResult {
  /** The version that is current now. */
  readonly id: string;
  /** What happened to the content. Label changes are ignored. */
  readonly outcome: "created" | "changed" | "unchanged";
}

/**
 * Stores `spec` as the current version of a secret or config, without updating any service. An earlier version with the
 * same content is reused, so that its services need not restart. Throws INVALID_ARGUMENT for an invalid spec, and the
 * errors of `supersede`.
 */
export function putVersion(
  tx: Transaction,
  table: FileTable,
  spec: FileSpec,
  context: { readonly nowMs: number; newId(): string },
): PutResult {
  if (table === "secret") validateSecretSpec({ driver: null, ...spec });
  else validateConfigSpec(spec);
  const current = tx.byName(table, nameOf({ spec }));
  if (table === "secret") checkUserCertificate(spec, current?.spec, context.nowMs);
  const found = findVersion(tx, table, spec);
  if (found !== current) checkContentForRoutes(tx, table, spec);
  if (current !== undefined && found?.id !== current.id)
    supersede(tx, table, current, context.nowMs);
  // Names are case-insensitive. Keep the existing spelling for all versions.
  const name = nameOf(current ?? { spec });
  const annotations = { name, labels: { ...spec.annotations?.labels } };
  if (found === undefined) {
    const id = context.newId();
    tx.create(table, { id, spec: { ...spec, annotations } });
    return { id, outcome: current === undefined ? "created" : "changed" };
  }
  const { superseded, ...version } = found;
  const hasNewLabels = !isDeepStrictEqual(annotations.labels, {
    ...version.spec?.annotations?.labels,
  });
  // Writing the version without its `superseded` field makes it current.
  if (superseded || hasNewLabels) {
    tx.update(table, { ...version, spec: { ...must(version.spec, "the spec"), annotations } });
  }
  return { id: found.id, outcome: superseded ? "changed" : "unchanged" };
}

/**
 * Makes a version current, without updating any service. Returns false if it already was. Throws NOT_FOUND if it was
 * removed, and the errors of `supersede`.
 */
export function makeCurrent(tx: Transaction, table: FileTable, id: string, nowMs: number): boolean {
  const version = tx.get(table, id);
  if (version === undefined) throw new ClusterError("NOT_FOUND", `${table} ${id} not found`);
  const { superseded, ...restored } = version;
  if (!superseded) return false;
  const current = tx.byName(table, nameOf(version));
  if (current !== undefined) supersede(tx, table, current, nowMs);
  tx.update(table, restored);
  return true;
}

/** Finds a current or superseded version with the same name and content as `spec`. */
function findVersion(view: StoreView, table: FileTable, spec: FileSpec): FileObject | undefined {
  const hasContent = (candidate: FileObject): boolean =>
    candidate.spec !== null &&
    Buffer.compare(candidate.spec.data, spec.data) === 0 &&
    (candidate.spec.templating?.name ?? "") === (spec.templating?.name ?? "");
  const current = view.byName(table, nameOf({ spec }));
  if (current === undefined || hasContent(current)) return current;
  return versionsOf(view, table, nameOf(current)).find(hasContent);
}

/** Marks the current version as superseded. Throws INVALID_ARGUMENT for a secret that the backup repository uses. */
function supersede(tx: Transaction, table: FileTable, current: FileObject, nowMs: number): void {
  if (table === "secret") checkNotForRepository(tx, nameOf(current));
  tx.update(table, { ...current, superseded: toTimestamp(nowMs) });
}
