import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { type FileTable, filesOf } from "../../../../manager/common/file-references.ts";
import type { ObjectOf, TableName } from "../../../../store/objects.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/** The objects of a table that keep earlier versions of secrets and configs from being collected. */
interface Holder<T extends TableName> {
  readonly specsOf: (object: ObjectOf[T]) => readonly (ServiceSpec | null | undefined)[];
  /** Further versions, which none of the specs refers to. */
  readonly idsOf?: (object: ObjectOf[T], table: FileTable) => readonly string[];
}

const holders: { readonly [T in TableName]?: Holder<T> } = {
  service: { specsOf: ({ spec, previousSpec }) => [spec, previousSpec] },
  release: {
    specsOf: ({ steps }) => steps.flatMap(({ spec, before }) => [spec, before]),
    idsOf: ({ files }, table) =>
      files.flatMap((file) => (file.table === table ? [file.id, file.beforeId] : [])),
  },
};

export const holderTables = Object.keys(holders) as TableName[];

/** The ids of the secrets or configs that an object of the table `kind` keeps. */
export function heldIds<T extends TableName>(
  kind: T,
  object: ObjectOf[T],
  table: FileTable,
): string[] {
  const holder: Holder<T> | undefined = holders[kind];
  if (holder === undefined) return [];
  const references = holder.specsOf(object).flatMap((spec) => filesOf(spec?.task, table));
  return [...references.map(([id]) => id), ...(holder.idsOf?.(object, table) ?? [])];
}

/** Whether any holder keeps this version. It is a full scan of their tables. */
export function isHeld(view: StoreView, table: FileTable, id: string): boolean {
  return holderTables.some((kind) =>
    [...view.all(kind)].some((object) => heldIds(kind, object, table).includes(id)),
  );
}
