import { isDeepStrictEqual } from "node:util";
import { must } from "../../../../base/assert.ts";
import { ClusterError } from "../../../../base/errors.ts";
import type { FileTable } from "../../../../manager/common/file-references.ts";
import {
  type FileObject,
  type FileSpec,
  fileName,
  versionsOf,
} from "../../../../manager/common/file-references.ts";
import { requireFeature } from "../../../../model/features/availability.ts";
import { toTimestamp } from "../../../../model/time.ts";
import { validateConfigSpec } from "../../../../model/validate/config.ts";
import { validateSecretSpec } from "../../../../model/validate/secret.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { checkOwnCertificate } from "../../certificates/own-certificates.ts";
import { checkNotForRepository } from "../../data/repository/spec.ts";
import { checkContentForRoutes } from "./route-files.ts";

export interface PutResult {
  /** The version that is current now. */
  readonly id: string;
  /** What happened to the content of the name. Labels do not count. */
  readonly outcome: "created" | "changed" | "unchanged";
}

/**
 * Gives a name the content and labels of `spec`, and changes no service. An earlier version with this content becomes
 * current again, so that its users need not restart. Throws INVALID_ARGUMENT for a wrong spec, and the errors of
 * `supersede`.
 */
export function putVersion(
  tx: Transaction,
  table: FileTable,
  spec: FileSpec,
  context: { readonly nowMs: number; newId(): string },
): PutResult {
  if (table === "secret") validateSecretSpec({ driver: null, ...spec });
  else validateConfigSpec(spec);
  const current = tx.byName(table, fileName({ spec }));
  if (table === "secret") checkOwnCertificate(spec, current?.spec, context.nowMs);
  const found = findVersion(tx, table, spec);
  if (found !== current) checkContentForRoutes(tx, table, spec);
  if (current !== undefined && found?.id !== current.id)
    supersede(tx, table, current, context.nowMs);
  // All versions spell the name alike.
  const name = fileName(current ?? { spec });
  const annotations = { name, labels: { ...spec.annotations?.labels } };
  if (found === undefined) {
    const id = context.newId();
    tx.create(table, { id, spec: { ...spec, annotations } });
    return { id, outcome: current === undefined ? "created" : "changed" };
  }
  const { superseded, ...kept } = found;
  if (superseded || !isDeepStrictEqual(annotations.labels, { ...kept.spec?.annotations?.labels })) {
    tx.update(table, { ...kept, spec: { ...must(kept.spec, "the spec"), annotations } });
  }
  return { id: found.id, outcome: superseded ? "changed" : "unchanged" };
}

/**
 * Makes a version the current one of its name, and changes no service. Returns whether it was an earlier one. Throws
 * NOT_FOUND if it was removed, and the errors of `supersede`.
 */
export function makeCurrent(tx: Transaction, table: FileTable, id: string, nowMs: number): boolean {
  const version = tx.get(table, id);
  if (version === undefined) throw new ClusterError("NOT_FOUND", `${table} ${id} not found`);
  const { superseded, ...wanted } = version;
  if (!superseded) return false;
  const current = tx.byName(table, fileName(version));
  if (current !== undefined) supersede(tx, table, current, nowMs);
  tx.update(table, wanted);
  return true;
}

/** The version of the spec's name that has the spec's content, whether it is current or not. */
function findVersion(view: StoreView, table: FileTable, spec: FileSpec): FileObject | undefined {
  const hasContent = (one: FileObject): boolean =>
    one.spec !== null &&
    Buffer.compare(one.spec.data, spec.data) === 0 &&
    (one.spec.templating?.name ?? "") === (spec.templating?.name ?? "");
  const current = view.byName(table, fileName({ spec }));
  if (current === undefined || hasContent(current)) return current;
  return versionsOf(view, table, fileName(current)).find(hasContent);
}

/**
 * Makes the current version an earlier one. Throws FAILED_PRECONDITION while a manager is too old, and INVALID_ARGUMENT
 * for a secret of the repository.
 */
function supersede(tx: Transaction, table: FileTable, current: FileObject, nowMs: number): void {
  requireFeature(tx, "file-versions", `${table} ${fileName(current)}`);
  if (table === "secret") checkNotForRepository(tx, fileName(current));
  tx.update(table, { ...current, superseded: toTimestamp(nowMs) });
}
