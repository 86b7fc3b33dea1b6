import { isWithin } from "../../../api/syntax/storage-path.ts";
import type { Mount } from "../../../gen/skep/Mount.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import { databaseOf } from "../../../model/database.ts";
import {
  destinationMountsOf,
  managedSlotOf,
  targetOf,
} from "../../../model/mounts/managed-paths.ts";

/** A mount at a usual data directory, if the database stores its data elsewhere and on no named storage. */
export function missedMountOf(spec: ServiceSpec | null): Mount | undefined {
  const { directory, isDirectoryExplicit, usesAnonymousVolume, dataMounts } = databaseOf(spec);
  if (!spec || !isDirectoryExplicit || !usesAnonymousVolume) return undefined;
  const slot = managedSlotOf({ spec: spec.task, serviceAnnotations: spec.annotations, slot: 1 });
  return destinationMountsOf(slot).find(
    (mount) => dataMounts.includes(targetOf(mount)) && !isWithin(directory, targetOf(mount)),
  );
}
