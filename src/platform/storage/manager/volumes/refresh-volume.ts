import type { ReplacedCopy } from "../../../../gen/skep/ReplacedCopy.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeHome } from "../../../../gen/skep/VolumeHome.ts";
import { isLive, isUnassigned } from "../../../../manager/orchestrator/task-queries.ts";
import { confirmedMs } from "../../../../model/agreed-time.ts";
import { timestampMs } from "../../../../model/time.ts";
import {
  activeCopyOn,
  copiesOf,
  hostnameOf,
  inventoryOf,
  isDown,
} from "../../../../model/volumes/copies.ts";
import { hasOlderGeneration } from "../../../../model/volumes/generation.ts";
import {
  chooseHome,
  nodesWithoutInventory,
  usableHomeCopyOf,
} from "../../../../model/volumes/home-state.ts";
import { volumeNamed } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { cloneReading } from "./clone-readers.ts";
import { effectiveLabelsOf } from "./foreign-users.ts";
import { isComparisonPending, mayHaveNewerWrites } from "./newer-writes.ts";
import { withOwner } from "./owner.ts";
import { tasksAtHome, tasksOf, usersOf } from "./volume-tasks.ts";

/** How long the source copy is retained after a move. */
export const oldCopyRetentionMs = 7 * 24 * 60 * 60 * 1000;

/**
 * Updates a volume record, including its home (the one valid copy), from the nodes' reports. Returns undefined if the
 * record is no longer needed.
 */
export function refreshVolume(view: StoreView, stored: Volume): Volume | undefined {
  const owned = withOwner(view, stored);
  const labelled = { ...owned, labels: effectiveLabelsOf(view, owned) };
  const volume = withProofs(view, withOldCopiesPruned(view, withHome(view, labelled)));
  const isNeeded =
    volume.home !== null ||
    volume.transfer !== null ||
    volume.users.some(({ isCurrent }) => isCurrent) ||
    volume.replaced.length + volume.discardedCopyIds.length > 0 ||
    // The home was removed, and the record must keep the remaining copies from being taken for valid.
    (volume.hadHome &&
      chooseHome(view, { ...volume, mayHaveBackup: false }, null).kind === "undecided");
  return isNeeded ? volume : undefined;
}

/** When the copy is deleted; undefined if it stays until the user removes it. */
export function expiryMsOf({ at, expires }: ReplacedCopy): number | undefined {
  return expires ? timestampMs(at) + oldCopyRetentionMs : undefined;
}

function withHome(view: StoreView, volume: Volume): Volume {
  const { home } = volume;
  if (home === null) return { ...volume, home: adoptedHome(view, volume) };
  // This flag only applies while a volume of a restored cluster has no home.
  if (volume.mayHaveBackup) return { ...volume, mayHaveBackup: false };
  if (home.copyId === "") return { ...volume, home: firstHome(view, volume, home) };
  const node = view.get("node", home.nodeId);
  const reported = copiesOf(view.all("node"), volume.name).find(
    ({ copy }) => copy.id === home.copyId,
  );
  const isRemoved = inventoryOf(node)?.removedCopyIds.includes(home.copyId) === true;
  if (isRemoved && reported === undefined) return { ...volume, home: null, hadHome: true };
  // Matching by copy id finds the data again when its host rejoins under a new node id.
  const holder =
    isDown(node) && reported !== undefined && !isDown(reported.node) ? reported.node : node;
  if (holder === undefined) return volume;
  const active = activeCopyOn(holder, volume.name);
  const copy = active?.id === home.copyId ? active : undefined;
  // A transfer's copy is new until its node reports it as the active one.
  const isNew = home.isNew && copy === undefined;
  const generationField =
    copy?.generation === undefined || hasOlderGeneration(copy, home)
      ? {}
      : { generation: copy.generation };
  return {
    ...volume,
    home: { ...home, ...generationField, nodeId: holder.id, hostname: hostnameOf(holder), isNew },
  };
}

function adoptedHome(view: StoreView, volume: Volume): VolumeHome | null {
  const users = usersOf(view, volume);
  const live = users
    .flatMap((user) => tasksOf(view, user))
    .filter((task) => isLive(task) && volumeNamed(task, volume.name));
  // If a live task is already placed, `planUsers` makes its node the home instead.
  if (users.length === 0 || volume.transfer !== null || !live.every(isUnassigned)) return null;
  // Some nodes have yet to report their copies, so defer the choice until a task needs the volume.
  if (live.length === 0 && nodesWithoutInventory(view.all("node")).length > 0) return null;
  const choice = chooseHome(view, volume, users[0]?.next.spec ?? null);
  if (choice.kind !== "only") return null;
  const { node, copy } = choice.held;
  return { nodeId: node.id, copyId: copy.id, hostname: hostnameOf(node), isNew: false };
}

// For a home whose copy is not reported yet. It is cleared if no task ever started there, since there is no data.
function firstHome(view: StoreView, volume: Volume, home: VolumeHome): VolumeHome | null {
  const node = view.get("node", home.nodeId);
  const copy = activeCopyOn(node, volume.name);
  if (copy !== undefined && !volume.discardedCopyIds.includes(copy.id)) {
    return { ...home, copyId: copy.id };
  }
  const mayHaveData =
    isDown(node) ||
    inventoryOf(node) === undefined ||
    tasksAtHome(view, volume).length > 0 ||
    view
      .tasksOfNode(home.nodeId)
      .some((task) => task.status?.runningAt && volumeNamed(task, volume.name));
  return mayHaveData ? home : null;
}

// Records what the nodes have found in the copies from before a failover.
function withProofs(view: StoreView, volume: Volume): Volume {
  if (!volume.replaced.some(({ failoverKind }) => failoverKind)) return volume;
  const reported = copiesOf(view.all("node"), volume.name).map(({ copy }) => copy);
  const replaced = volume.replaced.map((record) => {
    const { copyId, nodeId, at, expires, failoverKind, comparison } = record;
    const copy = failoverKind && reported.find(({ id }) => id === copyId);
    // An empty copy needs no protection. Until it is set aside, the report may predate its last writes.
    if (copy?.state === "COPY_ASIDE" && copy.isEmpty) return { copyId, nodeId, at, expires };
    if (!comparison || !isComparisonPending(record)) return record;
    const result = inventoryOf(view.get("node", nodeId))?.compared?.comparisons.find(
      (it) => it.id === comparison.id && it.copyId === copyId,
    );
    return result ? { ...record, comparison: { ...comparison, outcome: result.outcome } } : record;
  });
  return { ...volume, replaced };
}

// A replaced copy on a removed node stays recorded, because that host may rejoin. Copies only expire while the home
// copy is healthy, since they could otherwise be the last ones.
function withOldCopiesPruned(view: StoreView, volume: Volume): Volume {
  if (volume.replaced.length + volume.discardedCopyIds.length === 0) return volume;
  const reportedIds = new Set(copiesOf(view.all("node"), volume.name).map(({ copy }) => copy.id));
  const known = volume.replaced.filter((copy) => {
    const inventory = inventoryOf(view.get("node", copy.nodeId));
    if (reportedIds.has(copy.copyId) || inventory === undefined) return true;
    // A node that starts without its disk reports no copies, so only a removal ends the protection of newer writes.
    return mayHaveNewerWrites(copy) && !inventory.removedCopyIds.includes(copy.copyId);
  });
  const mayExpire = volume.transfer === null && usableHomeCopyOf(view, volume) !== undefined;
  const expired = known.filter(
    (copy) =>
      mayExpire &&
      reportedIds.has(copy.copyId) &&
      (expiryMsOf(copy) ?? Infinity) <= confirmedMs(view) &&
      !cloneReading(view, [copy.copyId]),
  );
  const discarded = [...volume.discardedCopyIds, ...expired.map(({ copyId }) => copyId)];
  return {
    ...volume,
    replaced: known.filter((copy) => !expired.includes(copy)),
    discardedCopyIds: discarded.filter((id) => reportedIds.has(id)),
  };
}
