import type { Release } from "../../../gen/skep/Release.ts";
import type { Service } from "../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { type FileTable, filesOf } from "../../../manager/common/file-references.ts";
import type { StoreView } from "../../../store/store-view.ts";

/** The ids of the secret or config versions that a service or release protects from garbage collection. */
export function heldIds(holder: Service | Release, table: FileTable): string[] {
  const idsIn = (spec: ServiceSpec | null) => filesOf(spec?.task, table).map(([id]) => id);
  const isRelease = "steps" in holder;
  if (!isRelease)
    return [holder.spec, holder.previousSpec, holder.lastRun?.spec ?? null].flatMap(idsIn);
  return [
    ...holder.steps.flatMap(({ spec, before }) => [spec, before]).flatMap(idsIn),
    // A release may also include versions that none of its specs references.
    ...holder.files.flatMap((file) => (file.table === table ? [file.id, file.beforeId] : [])),
  ];
}

/** Whether any service or release references this version. Scans both tables. */
export function isHeld(view: StoreView, table: FileTable, id: string): boolean {
  const holders = [...view.all("service"), ...view.all("release")];
  return holders.some((holder) => heldIds(holder, table).includes(id));
}
