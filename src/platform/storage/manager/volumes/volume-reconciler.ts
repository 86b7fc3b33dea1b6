import type { Service } from "../../../../gen/skep/Service.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { mayHaveManagedVolumes } from "../../../../model/mounts/managed-paths.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { mayHaveStorage, namedVolumesOf } from "../../../../model/volumes/task-volumes.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import { type Decision, type Reconciler, restAfter } from "../../../../store/reconcile-loop.ts";
import { batchActionsMax } from "../../../../store/store.ts";
import type { StoreView, Transaction } from "../../../../store/store-view.ts";
import { planManagedVolumes } from "../managed/plan-managed.ts";
import { planVolumeRecords } from "../managed/plan-records.ts";
import { advanceTransfer } from "./advance-transfer.ts";
import { removeRecord } from "./failed-transfers.ts";
import { assertAutomaticChange } from "./invariants.ts";
import { withOwner } from "./owner.ts";
import { placementGroupOf } from "./placement-group.ts";
import { type GroupPlan, planMove } from "./plan-move.ts";
import { planPathHomes } from "./plan-path-homes.ts";
import { refreshVolume } from "./refresh-volume.ts";
import type { TransferContext } from "./start-transfer.ts";
import { isChanged, planUsers } from "./users.ts";
import { tasksOnWrongCopy } from "./volume-tasks.ts";

const everything = "all/";

/**
 * Tracks which services use which volumes and which nodes hold them, and moves volumes between nodes. The keys are
 * "service/NAME", "volume/ID", "prefix/TEXT" for the services whose managed volumes begin with that text, and "all/"
 * after a node changes.
 */
export const volumeReconciler: Reconciler = {
  name: "volumes",
  keysOf,
  allKeys: () => [everything],
  reconcile(view, key, context) {
    if (key === everything) return expandTo([...keysOfAll(view)]);
    const id = key.slice(key.indexOf("/") + 1);
    if (key.startsWith("prefix/")) return expandTo([...managedServiceKeys(view, id)]);
    if (key.startsWith("volume/")) return reconcileVolume(view, id, context);
    return { changes: reconcileService(view, id) };
  },
};

/** Writes a volume, which may be new. */
export function putVolume(tx: Transaction, volume: Volume): void {
  if (tx.get("volume", volume.id) === undefined) tx.create("volume", volume);
  else tx.update("volume", volume);
}

function reconcileService(view: StoreView, name: string): Decision["changes"] {
  const service = view.byName("service", name);
  // First record which nodes have the data of the service's host paths.
  const withHomes = service && planPathHomes(view, service);
  if (withHomes && withHomes !== service) return [(tx) => tx.update("service", withHomes)];
  const { services, tasks } = planManagedVolumes(view, service);
  // These writes cause events, after which the users are planned with the right volumes.
  if (services.length + tasks.length > 0) {
    return [
      ...services.map((updated) => (tx: Transaction) => tx.update("service", updated)),
      ...tasks.map((task) => (tx: Transaction) => tx.update("task", task)),
    ];
  }
  const volumes = planUsers(view, name).map((volume) => withOwner(view, volume));
  const changes = volumes.map((volume) => (tx: Transaction) => write(tx, [volume], []));
  if (!mayHaveManagedVolumes(service?.spec?.task)) return changes;
  if (volumes.length + planVolumeRecords(view, service).length === 0) return changes;
  // A new volume may have to receive the data of an anonymous volume. Record that in the transaction that creates the
  // volume, so that its first task cannot start without the data.
  const writeRecords = (tx: Transaction): void =>
    write(tx, planVolumeRecords(tx, service).slice(0, batchActionsMax), []);
  return [...changes, writeRecords];
}

function reconcileVolume(view: StoreView, id: string, context: TransferContext): Decision {
  const stored = view.get("volume", id);
  if (stored === undefined) return { changes: [] };
  const volume = refreshVolume(view, stored);
  if (volume === undefined) return { changes: [(tx) => removeRecord(tx, stored)] };
  // The write causes an event, after which the next step is planned.
  if (isChanged(view, volume)) return { changes: [(tx) => write(tx, [volume], [])] };
  const plan = planGroup(view, stored, context);
  const changed = plan.volumes.filter((planned) => isChanged(view, planned));
  // Tasks beyond the batch limit are stopped in the next round, which is triggered by stopping these.
  const stopIds = [
    ...(plan.stopTaskIds ?? []),
    ...tasksOnWrongCopy(view, stored).map((task) => task.id),
  ].slice(0, batchActionsMax);
  const { wakeAtMs = 0 } = plan;
  return {
    changes: changed.length + stopIds.length === 0 ? [] : [(tx) => write(tx, changed, stopIds)],
    ...(wakeAtMs > context.nowMs ? { wakeAtMs } : {}),
  };
}

function planGroup(view: StoreView, volume: Volume, context: TransferContext): GroupPlan {
  const { transfer } = volume;
  if (transfer !== null) {
    const others = [...view.all("volume")].filter(
      (other) => other.transfer?.id === transfer.id && other.id !== volume.id,
    );
    return advanceTransfer(view, [volume, ...others], transfer, context.nowMs);
  }
  // A volume without a home (its one valid copy) has nothing to move, so clear the reason why it could not move.
  if (volume.home === null) return { volumes: [{ ...volume, obstacle: "" }] };
  const group = placementGroupOf(view, volume);
  return group.some((member) => member.transfer !== null)
    ? { volumes: [] }
    : planMove(view, group, context);
}

function write(tx: Transaction, volumes: readonly Volume[], stopTaskIds: readonly string[]): void {
  for (const volume of volumes) {
    assertAutomaticChange(tx, volume);
    putVolume(tx, volume);
  }
  for (const task of stopTaskIds.flatMap((id) => tx.get("task", id) ?? [])) {
    tx.update("task", { ...task, desiredState: "SHUTDOWN", moving: true });
  }
}

function* keysOf(event: StoreEvent, view: StoreView): Iterable<string> {
  switch (event.table) {
    case "node":
      yield everything;
      return;
    case "cluster":
      // The cluster's agreed time may have advanced, which lets old copies expire.
      for (const { id, replaced } of view.all("volume"))
        if (replaced.length > 0) yield `volume/${id}`;
      return;
    case "service": {
      const specs = [event.object.spec, event.previous?.spec];
      if (!specs.some((spec) => mayHaveStorage(spec?.task))) return;
      // Use both specs, because a service is renamed when its removal starts.
      const names = specs.flatMap((spec) => spec?.annotations?.name ?? []);
      for (const name of names) yield `service/${name}`;
      // Managed volumes inherit the backup settings of their stack.
      yield* prefixKeys(`${stackOfSpec(event.object.spec)}_`);
      for (const { id } of names.flatMap((name) => view.volumesUsedBy(name))) yield `volume/${id}`;
      return;
    }
    case "release":
      if (event.object.state !== event.previous?.state) yield* prefixKeys(`${event.object.stack}_`);
      return;
    case "task":
      if (mayHaveManagedVolumes(event.object.spec))
        yield `service/${event.object.serviceAnnotations?.name}`;
      for (const { name } of namedVolumesOf(event.object)) {
        yield `service/${event.object.serviceAnnotations?.name ?? ""}`;
        for (const { id } of view.volumesNamed(name)) yield `volume/${id}`;
      }
      return;
    case "volume":
      yield* prefixKeys(event.object.name);
      for (const { service } of event.object.users) yield `service/${service}`;
      for (const { id } of view.volumesNamed(event.object.name)) yield `volume/${id}`;
      return;
    default:
      return;
  }
}

// Deciding a key reads about ten objects.
function expandTo(keys: readonly string[]): Decision {
  return { changes: [], alsoDecide: keys, restMs: restAfter(10 * keys.length) };
}

function prefixKeys(name: string): string[] {
  return [...name.matchAll(/[_-]/g)].map(({ index }) => `prefix/${name.slice(0, index + 1)}`);
}

// Managed volumes begin with the stack of their service, or else with its name.
function* managedServiceKeys(view: StoreView, wanted: string): Iterable<string> {
  for (const { spec } of view.all("service")) {
    const stack = stackOfSpec(spec);
    const prefix = stack === "" ? `${spec?.annotations?.name}-` : `${stack}_`;
    if (prefix === wanted && mayHaveManagedVolumes(spec?.task))
      yield `service/${spec?.annotations?.name}`;
  }
}

function* keysOfAll(view: StoreView): Iterable<string> {
  const mayUse = ({ spec, previousSpec }: Service): boolean =>
    mayHaveStorage(spec?.task) || mayHaveStorage(previousSpec?.task);
  for (const service of view.all("service")) {
    if (mayUse(service)) yield `service/${nameOf(service)}`;
  }
  for (const { id, users } of view.all("volume")) {
    for (const { service, isCurrent } of users) if (isCurrent) yield `service/${service}`;
    yield `volume/${id}`;
  }
}
