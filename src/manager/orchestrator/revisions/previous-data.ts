import type { Service } from "../../../gen/skep/Service.ts";
import { isDatabase } from "../../../model/database.ts";
import { writesToMounts } from "../../../model/defaults.ts";

/** Whether a task of the previous spec would write to data that a later spec may have converted. */
export function previousWritesData({ previousSpec, kept }: Service): boolean {
  return writesToMounts(previousSpec) || isDatabase(previousSpec) || Boolean(kept?.volumes.length);
}

/** Whether another service has taken over data that an earlier spec may write to. */
export function hasHandedOverData({ handover }: Service): boolean {
  return Boolean(handover?.yielded.length);
}
