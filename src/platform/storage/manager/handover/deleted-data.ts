import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { dataOwnerNamed, dataRecordsOf } from "../../../../model/managed/records.ts";
import { specName } from "../../../../model/object-name.ts";
import { nodesWithoutInventory } from "../../../../model/volumes/home-state.ts";
import { taskOfSlot, volumeNamed } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { volumeExists } from "./contents.ts";

/** Warns about each volume that the rollback target `spec` mounts, but that has since been deleted. */
export function deletedVolumeWarnings(view: StoreView, spec: ServiceSpec): string[] {
  if (spec.replicated?.replicas === 0) return [];
  // A node that does not report its volumes might still have them.
  if (nodesWithoutInventory(view.all("node")).length > 0) return [];
  const service = { id: "", ...dataOwnerNamed(view, specName(spec)), spec };
  const task = taskOfSlot(service, 1);
  return dataRecordsOf(view, service, 1).flatMap(({ source, path, copyFrom }) => {
    const [name = ""] = source.split("/"); // The source is "VOLUME" or "VOLUME/SUBPATH".
    if (copyFrom || !volumeNamed(task, name) || volumeExists(view, name)) return [];
    const text = `service ${specName(spec)} gets volume ${name} at ${path}, which has been deleted, so it begins without that data`;
    return view.cluster()?.repository
      ? `${text}; \`skep volume backups ${name}\` shows whether a backup has it`
      : text;
  });
}
