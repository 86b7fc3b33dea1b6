import { isNetworkStorage, overlapsAny } from "../../../../api/syntax/storage-path.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { taskStorageSpecOf, writablePathsOf } from "../../../../model/handover/storages.ts";
import { locationOn } from "../../../../model/host-paths/locations.ts";
import {
  type DataRecord,
  dataOwnerNamed,
  dataRecordsOf,
  isStored,
  recordedSlotsOf,
} from "../../../../model/managed/records.ts";
import { specName } from "../../../../model/object-name.ts";
import { constraintsAllow } from "../../../../model/volumes/allowed-nodes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import type { StorageUse } from "./edit.ts";

/** One slot of a service before and after an edit. */
export interface SlotEdit {
  /** The previous service. Its id is "" if it was already removed. */
  readonly old: Service;
  readonly spec: ServiceSpec;
  readonly before: readonly DataRecord[];
  readonly after: readonly DataRecord[];
}

/** The slots whose data an edit of `old` may affect. `added` is the storage that the edit gives to new writers. */
export function slotEditsOf(
  view: StoreView,
  old: Service,
  spec: ServiceSpec,
  added: readonly StorageUse[],
): SlotEdit[] {
  const sameName = dataOwnerNamed(view, specName(spec));
  // A volume that is handed over to another service no longer backs this service's image VOLUME.
  const oldPaths = writablePathsOf(taskStorageSpecOf(old.spec));
  const handedOver = added.map(({ path }) => path).filter((path) => overlapsAny(path, oldPaths));
  const yielded = [...(sameName?.handover?.yielded ?? []), ...handedOver];
  const next = {
    id: "",
    ...sameName,
    spec,
    handover: { yielded, awaitedServiceIds: [] },
  };
  return [...new Set([old, next].flatMap((service) => recordedSlotsOf(view, service)))].map(
    (slot) => ({
      old,
      spec,
      after: dataRecordsOf(view, next, slot),
      before: dataRecordsOf(view, old, slot).filter(
        (record) => old.id !== "" || isStored(view, record),
      ),
    }),
  );
}

/** Whether both records refer to the same data. */
export function isSameData(view: StoreView, before: DataRecord, after: DataRecord): boolean {
  const [from, to] = [locationOf(view, before), locationOf(view, after, before.folder)];
  if (from === to) return true;
  if (before.source !== after.source) return false;
  // A network share with the same volume name and export path has probably just moved to a new server address.
  const withoutServer = (path: string) =>
    isNetworkStorage(path) ? path.replace(/^[^/]*/, ":") : path;
  const hadNoOtherLocation = from === before.source;
  return (
    before.location === after.location ||
    hadNoOtherLocation ||
    withoutServer(from) === withoutServer(to)
  );
}

/** The real location of the data, as resolved by its home node, or else by the first node that can resolve it. */
export function locationOf(view: StoreView, record: DataRecord, home = record.folder): string {
  const path = record.location ?? record.source;
  const nodes = home ? [view.get("node", home.nodeId)] : [...view.all("node")];
  return nodes.map((node) => locationOn(node, path).path).find((found) => found !== path) ?? path;
}

/** Whether the mount stays, but the new constraints exclude the node that has the host path's data. */
export function excludesDataNode(
  view: StoreView,
  { old, spec, after }: SlotEdit,
  record: DataRecord,
): boolean {
  const node = view.get("node", record.folder?.nodeId ?? "");
  return (
    after.some((next) => isSameData(view, record, next)) &&
    constraintsAllow(old.spec?.task, node) &&
    !constraintsAllow(spec.task, node)
  );
}
