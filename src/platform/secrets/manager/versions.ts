import { isDeepStrictEqual } from "node:util";
import { must } from "../../../base/assert.ts";
import { ClusterError } from "../../../base/errors.ts";
import type { FileSource } from "../../../gen/skep/FileSource.ts";
import type { FileTable } from "../../../manager/common/file-references.ts";
import {
  type FileObject,
  type FileSpec,
  versionsOf,
} from "../../../manager/common/file-references.ts";
import { nameOf } from "../../../model/object-name.ts";
import { toTimestamp } from "../../../model/time.ts";
import { validateConfigSpec } from "../../../model/validate/config.ts";
import { validateSecretSpec } from "../../../model/validate/secret.ts";
import type { StoreView, Transaction } from "../../../store/store-view.ts";
import { checkNotForRepository } from "../../backups/manager/repository/spec.ts";
import { checkUserCertificate } from "../../sites/manager/certificates/user-certificates.ts";
import { checkContentForRoutes } from "../../sites/manager/routes/used-files.ts";
import { sourcesOf } from "./deployed-content.ts";
import { digestOf, withReplaced } from "./sources.ts";

export interface PutResult {
  /** The version that is current now. */
  readonly id: string;
  /** What happened to the content. Label changes are ignored. */
  readonly outcome: "created" | "changed" | "unchanged";
}

/**
 * Stores `spec` as the current version of a secret or config, without updating any service. An earlier version with the
 * same content is reused, so that its services need not restart. Throws INVALID_ARGUMENT for an invalid spec, and the
 * errors of `supersede`. Only a deploy gives `deployedSources`; otherwise those of the current version stay.
 */
export function putVersion(
  tx: Transaction,
  table: FileTable,
  spec: FileSpec,
  context: { readonly nowMs: number; newId(): string },
  deployedSources?: readonly FileSource[],
): PutResult {
  if (table === "secret") validateSecretSpec({ driver: null, ...spec });
  else validateConfigSpec(spec);
  const current = tx.byName(table, nameOf({ spec }));
  if (table === "secret") checkUserCertificate(spec, current?.spec, context.nowMs);
  const found = findVersion(tx, table, spec);
  const known = deployedSources ?? (current ? sourcesOf(tx, table, current) : []);
  const replaced = current && found !== current ? replacedDigests(tx, table, current, found) : [];
  const sources = sourcesField(replaced.reduce(withReplaced, [...known]));
  if (found !== current) checkContentForRoutes(tx, table, spec);
  if (current !== undefined && found?.id !== current.id)
    supersede(tx, table, current, context.nowMs);
  // Names are case-insensitive. Keep the existing spelling for all versions.
  const name = nameOf(current ?? { spec });
  const annotations = { name, labels: { ...spec.annotations?.labels } };
  if (found === undefined) {
    const id = context.newId();
    tx.create(table, { id, spec: { ...spec, annotations }, ...sources });
    return { id, outcome: current === undefined ? "created" : "changed" };
  }
  const { superseded, ...version } = found;
  const hasNewLabels = !isDeepStrictEqual(annotations.labels, {
    ...version.spec?.annotations?.labels,
  });
  // Writing the version without its `superseded` field makes it current.
  if (
    superseded ||
    hasNewLabels ||
    !isDeepStrictEqual(sources, sourcesField(version.sources?.items ?? []))
  ) {
    tx.update(table, {
      ...version,
      ...sources,
      spec: { ...must(version.spec, "the spec"), annotations },
    });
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

/**
 * Like `makeCurrent`, for a rollback. A secret's sources stay as they are now, so that deploying their unchanged files
 * does not undo it. A config is code, which the next deploy brings again.
 */
export function restoreVersion(
  tx: Transaction,
  table: FileTable,
  id: string,
  nowMs: number,
): boolean {
  const current = tx.byName(table, nameOf(must(tx.get(table, id), "the version")));
  const sources = current && table === "secret" ? sourcesOf(tx, table, current) : [];
  if (!makeCurrent(tx, table, id, nowMs)) return false;
  if (sources.length > 0)
    tx.update(table, { ...must(tx.get(table, id), "the version"), ...sourcesField(sources) });
  return true;
}

// A rollback restores a config's earlier sources, which do not know the versions that it has undone.
function replacedDigests(
  view: StoreView,
  table: FileTable,
  current: FileObject,
  next: FileObject | undefined,
): string[] {
  const others = table === "config" ? versionsOf(view, table, nameOf(current)) : [];
  const earlier = others.filter(({ id }) => id !== current.id && id !== next?.id);
  return [...earlier, current].flatMap(({ spec }) => (spec ? digestOf(spec.data) : []));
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
  // An undo makes this version current again, and with it the sources as they are now.
  const sources = sourcesField(sourcesOf(tx, table, current));
  tx.update(table, { ...current, ...sources, superseded: toTimestamp(nowMs) });
}

function sourcesField(sources: readonly FileSource[]): Pick<FileObject, "sources"> {
  const items = sources.map(({ name, digest }) => ({ name, digest }));
  return items.length === 0 ? {} : { sources: { items } };
}
