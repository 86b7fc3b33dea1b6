import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { sameTaskSpec } from "../../../../model/specs/same-specs.ts";
import type { VolumeService } from "../../../../model/volumes/sharing.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { dockerWarnings } from "../../../adoption/manager/docker-warnings.ts";
import {
  backupWarnings,
  databaseBackupWarnings,
} from "../../../backups/manager/backup-warnings.ts";
import { optionWarnings } from "../../../storage/manager/volumes/option-warnings.ts";
import {
  pinnedReplicaWarnings,
  replicaWarnings,
} from "../../../storage/manager/volumes/replica-warnings.ts";
import {
  duplicateVolumesOf,
  missingInventoryWarnings,
  moveWarnings,
  startFirstWarnings,
} from "../../../storage/manager/volumes/spec-warnings.ts";

/** All warnings about the volumes of a service spec. `view` must not contain the new spec yet. */
export function volumeWarnings(
  view: StoreView,
  service: VolumeService,
  before: ServiceSpec | null,
): string[] {
  const isSame =
    sameTaskSpec(before?.task, service.spec?.task) &&
    before?.update?.order === service.spec?.update?.order;
  return [
    ...replicaWarnings(view, service, before),
    ...pinnedReplicaWarnings(view, service, before),
    ...(isSame ? [] : startFirstWarnings(view, service)),
    ...duplicateVolumesOf(view, service).map(({ warning }) => warning),
    ...moveWarnings(view, service),
    ...optionWarnings(view, service),
    ...backupWarnings(view, service),
    ...(isSame ? [] : databaseBackupWarnings(view, service)),
    ...missingInventoryWarnings(view, service),
    ...(isSame ? [] : dockerWarnings([...view.all("node")], service)),
  ];
}
