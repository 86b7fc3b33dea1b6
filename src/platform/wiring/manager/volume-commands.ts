import { defined } from "../../../base/defined.ts";
import type { LeaseNeed } from "../../../gen/skep/LeaseNeed.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { ReceiveOrder } from "../../../gen/skep/ReceiveOrder.ts";
import type { SendOrder } from "../../../gen/skep/SendOrder.ts";
import type { Volume } from "../../../gen/skep/Volume.ts";
import type { VolumeOrder } from "../../../gen/skep/VolumeOrder.ts";
import type { AssignmentPart } from "../../../manager/dispatcher/assignment-index.ts";
import { splitKey } from "../../../manager/dispatcher/assignment-items.ts";
import { restorePolicyIn } from "../../../model/backups/backup-labels.ts";
import { copiesOn, inventoryOf } from "../../../model/volumes/copies.ts";
import { servicesNeeding } from "../../../model/volumes/tracking.ts";
import type { StoreEvent } from "../../../store/objects.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { backupCommandFor } from "../../backups/manager/backup-command.ts";
import { servicesToPullFor } from "../../images/manager/needed-images.ts";
import { evictableTasksOn } from "../../storage/manager/volumes/foreign-users.ts";
import { isComparisonPending } from "../../storage/manager/volumes/newer-writes.ts";
import { acceptsMetadataLoss } from "../../storage/manager/volumes/restore-attempts.ts";
import { isReadingBackup, isRestoreQueued } from "../../storage/manager/volumes/restore-queue.ts";
import { isNoopVolumeCommand, noopVolumeCommand } from "../../storage/model/noop-command.ts";

/** The volume command for a node; undefined if it has nothing to do, or has not reported its volumes. */
export function volumeCommandFor(
  view: StoreView,
  volumeId: string,
  nodeId: string,
): VolumeOrder | undefined {
  const volume = view.get("volume", volumeId);
  const node = view.get("node", nodeId);
  if (volume === undefined || inventoryOf(node) === undefined) return undefined;
  const { id, name, home } = volume;
  const localCopyIds = new Set(copiesOn(node, name).map((copy) => copy.id));
  const isHome = home?.nodeId === nodeId;
  const evicted =
    volume.transfer?.stage === "STAGE_FINAL" ? evictableTasksOn(view, volume, nodeId) : [];
  const command: VolumeOrder = {
    id,
    name,
    home: isHome
      ? {
          copyId: home.copyId,
          activate: home.isNew,
          neededBy: servicesNeeding(volume),
          ...defined({ generation: home.generation, lease: leaseNeedOf(volume) }),
        }
      : null,
    receive: volume.transfer?.toNodeId === nodeId ? receiveCommand(view, volume) : null,
    send: sendCommand(volume, nodeId),
    setAsideCopyIds: volume.replaced
      .map(({ copyId }) => copyId)
      .filter((copyId) => localCopyIds.has(copyId)),
    discardCopyIds: volume.discardedCopyIds.filter((copyId) => localCopyIds.has(copyId)),
    ...(evicted.length > 0 && { eviction: { taskIds: evicted.map((task) => task.id) } }),
    ...backupCommandFor(view, volume, nodeId),
  };
  return isNoopVolumeCommand(command) ? undefined : command;
}

/** Like `volumeCommandFor`, but also tells other nodes which node has the volume's data. */
export function assignmentFor(
  view: StoreView,
  volumeId: string,
  nodeId: string,
): VolumeOrder | undefined {
  const command = volumeCommandFor(view, volumeId, nodeId);
  const { name = "", home } = view.get("volume", volumeId) ?? {};
  if (!home || home.nodeId === nodeId) return command;
  return { ...(command ?? noopVolumeCommand(volumeId, name)), homeElsewhere: home.hostname };
}

/** The ids of the volumes whose commands an event may have changed. */
export function volumesAffectedBy(event: StoreEvent, view: StoreView): string[] {
  if (event.table === "volume") {
    // The progress of one restore may let another begin.
    const affectsQueue = [event.object, event.previous].some((it) => it && isReadingBackup(it));
    const restored = affectsQueue ? [...view.all("volume")].filter(isReadingBackup) : [];
    return [...new Set([event.object, ...restored].map(({ id }) => id))];
  }
  if (event.table === "cluster") {
    return [...view.all("volume")].flatMap((volume) =>
      volume.transfer || volume.backups?.run || volume.replaced.some(isComparisonPending)
        ? volume.id
        : [],
    );
  }
  if (event.table === "service")
    return [...view.all("volume")].filter(({ transfer }) => transfer !== null).map(({ id }) => id);
  const hasNodeChanged =
    event.table === "node" && summaryOf(event.previous) !== summaryOf(event.object);
  return hasNodeChanged ? [...view.all("volume")].map(({ id }) => id) : [];
}

// The node fields that commands depend on.
function summaryOf(node: Node | undefined): string {
  const inventory = inventoryOf(node);
  return inventory ? [inventory.address, ...inventory.copies.map(({ id }) => id)].join() : "none";
}

function leaseNeedOf({ home, labels }: Volume): LeaseNeed | undefined {
  if (home?.lease) return "LEASE_REQUIRED";
  return restorePolicyIn(labels) && "LEASE_OFFERED";
}

function receiveCommand(view: StoreView, volume: Volume): ReceiveOrder | null {
  const { transfer, home, labels } = volume;
  if (transfer === null || transfer.kind === "TRANSFER_USE" || isRestoreQueued(view, volume))
    return null;
  const isMove = transfer.kind === "TRANSFER_MOVE";
  const fromNodeId = (isMove ? home : transfer.source)?.nodeId ?? "";
  return {
    transferId: transfer.id,
    kind: transfer.kind,
    stage: transfer.stage,
    copyId: transfer.copyId,
    labels,
    fromNodeId,
    fromAddress: inventoryOf(view.get("node", fromNodeId))?.address ?? "",
    snapshotId: transfer.snapshotId,
    ...(transfer.kind === "TRANSFER_RESTORE" &&
      !acceptsMetadataLoss(view.all("node"), volume) && { requiresMetadata: true }),
    images: servicesToPullFor(view, volume)
      .flatMap(({ spec }) => spec?.task?.container ?? [])
      .map(({ image, registryAuth }) => ({ reference: image, registryAuth })),
  };
}

function sendCommand({ transfer, home }: Volume, nodeId: string): SendOrder | null {
  const source = transfer?.kind === "TRANSFER_MOVE" ? home : transfer?.source;
  if (transfer === null || source?.nodeId !== nodeId) return null;
  // Nothing writes to the source of a clone, so its final pass is allowed from the start.
  const stage = transfer.source ? "STAGE_FINAL" : transfer.stage;
  return { transferId: transfer.id, stage, copyId: source.copyId, toNodeId: transfer.toNodeId };
}

export const volumeAssignments: AssignmentPart = {
  scope: "part/volumes",
  includes: () => true,
  keys: (view) => [...view.all("volume")].map(({ id }) => `volume/${id}` as const),
  apply: (event, view) =>
    volumesAffectedBy(event, view).map((id) => ({ scope: "all", key: `volume/${id}` })),
  itemOf(key, nodeId, view) {
    const { kind, id } = splitKey(key);
    const volume = kind === "volume" && assignmentFor(view, id, nodeId);
    return volume ? { volume, item: "volume" } : undefined;
  },
};
