import { byText } from "../../base/lists.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import { reservationsOf } from "../../model/resources.ts";
import { isDown } from "../../model/volumes/copies.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import { avoidanceOf } from "../avoidance.ts";
import { nodeInfoOf } from "../node-info.ts";
import { isLost, reservedNodeIdOf, withRoomHeld } from "./held-room.ts";
import { nodeRefusal } from "./node-refusal.ts";
import { tasksToPlace, type User } from "./user-tasks.ts";

/** The maximum number of nodes whose reasons are listed. */
const reasonsMax = 3;

/** Volumes of a lost node that will be restored together, on one node. */
export interface PendingRestore {
  readonly volumes: readonly Volume[];
  readonly users: readonly User[];
  /** Why the node cannot take the data, as for a lack of disk space; "" if it can. */
  dataRefusal(view: StoreView, node: Node): string;
}

/** Lists the restores that need a node. The rules of backups and policies belong to a higher layer. */
export type FindRestores = (view: StoreView, nowMs: number) => readonly PendingRestore[];

/**
 * Releases the obsolete reservations, and gives each restore one, or the reason why there is no node. A reservation
 * stays where it is for as long as that node fits. Each change decides on the result of the earlier ones.
 */
export function planReservations(
  view: StoreView,
  restores: readonly PendingRestore[],
  nowMs: number,
): ((tx: Transaction) => void)[] {
  const pendingIds = new Set(restores.flatMap(({ volumes }) => volumes.map(({ id }) => id)));
  const obsolete = [...view.all("volume")].filter(
    (volume) => !pendingIds.has(volume.id) && isObsolete(view, volume),
  );
  const [placed, open] = [true, false].map((isPlaced) =>
    restores.filter(({ volumes }) => (restoreNodeOf(view, volumes) !== undefined) === isPlaced),
  );
  return [
    ...obsolete.map((volume) => (tx: Transaction) => release(tx, volume.id)),
    ...[...(placed ?? []), ...hardestFirst(view, open ?? [])].map(
      (restore) => (tx: Transaction) => reserve(tx, restore, nowMs),
    ),
  ];
}

/** The node that the scheduler has reserved for the next attempt to restore these volumes. */
export function restoreNodeOf(view: StoreView, volumes: readonly Volume[]): Node | undefined {
  const [nodeId = "", ...others] = new Set(
    volumes.map(({ reservation }) => (reservation?.transferId === "" ? reservation.nodeId : "")),
  );
  const node = others.length === 0 ? view.get("node", nodeId) : undefined;
  return isLost(node) ? undefined : node;
}

/** Why the restore cannot go to the node; "" if it can. */
export function restoreRefusal(view: StoreView, restore: PendingRestore, node: Node): string {
  return nodeRefusal(view, restore.users, node) || restore.dataRefusal(view, node);
}

/** The best node for a restore, or why there is none. */
export function placeRestore(
  view: StoreView,
  restore: PendingRestore,
  nowMs: number,
): Node | string {
  const reasons: string[] = [];
  for (const node of rankNodes(view, restore, nowMs)) {
    const reason = restoreRefusal(view, restore, node);
    if (reason === "") return node;
    reasons.push(reason);
  }
  return reasons.length === 0
    ? "no other node is up"
    : `no other node fits: ${reasons.slice(0, reasonsMax).join("; ")}`;
}

function reserve(tx: Transaction, restore: PendingRestore, nowMs: number): void {
  const volumes = restore.volumes.flatMap(({ id }) => tx.get("volume", id) ?? []);
  if (volumes.some(({ transfer }) => transfer !== null)) return;
  const kept = restoreNodeOf(tx, volumes);
  // A node that has yet to reconnect, as after a change of leader, cannot be judged.
  if (kept && (kept.status?.state !== "READY_NODE" || !restoreRefusal(tx, restore, kept))) return;
  const target = placeRestore(tx, { ...restore, volumes }, nowMs);
  const [nodeId, obstacle] = typeof target === "string" ? ["", target] : [target.id, ""];
  for (const volume of volumes) {
    const { reservation: old } = volume;
    if (old?.nodeId !== nodeId || old.obstacle !== obstacle || old.transferId !== "")
      tx.update("volume", { ...volume, reservation: { nodeId, transferId: "", obstacle } });
  }
}

function isObsolete(view: StoreView, volume: Volume): boolean {
  const { reservation } = volume;
  return Boolean(reservation && (!reservation.transferId || !reservedNodeIdOf(view, volume)));
}

function release(tx: Transaction, id: string): void {
  const stored = tx.get("volume", id);
  if (stored === undefined || !isObsolete(tx, stored)) return;
  const { reservation: _released, _reservation, ...volume } = stored;
  tx.update("volume", volume);
}

// Restores with fewer possible nodes come first, and then the larger ones.
function hardestFirst(view: StoreView, restores: readonly PendingRestore[]): PendingRestore[] {
  if (restores.length < 2) return [...restores];
  const nodes = [...view.all("node")].filter((node) => !isLost(node));
  const ranked = restores.map((restore) => {
    const needs = restore.users.flatMap((user) => tasksToPlace(view, user).required);
    const total = (kind: "memoryBytes" | "nanoCpus") =>
      needs.reduce((sum, task) => sum + reservationsOf(task)[kind], 0);
    const choices = nodes.filter((node) => nodeRefusal(view, restore.users, node) === "").length;
    const rank = [choices, -total("memoryBytes"), -total("nanoCpus")];
    return { item: restore, id: restore.volumes[0]?.id ?? "", rank };
  });
  return inOrder(ranked);
}

// Nodes that were tried come last, in the order of their attempts. Free disk space is no criterion, since it changes
// all the time, and the forecast would name another node than the one that is chosen later.
function rankNodes(view: StoreView, { volumes, users }: PendingRestore, nowMs: number): Node[] {
  const triedIds = volumes[0]?.outage?.triedNodeIds ?? [];
  const others = [...view.all("volume")].filter(({ id }) => !volumes.some((it) => it.id === id));
  const volumesOn = Map.groupBy(
    others,
    (other) => reservedNodeIdOf(view, other) || (other.transfer?.toNodeId ?? other.home?.nodeId),
  );
  const all = users.map((user) => tasksToPlace(view, user));
  const optional = all.flatMap((tasks) => [...tasks.required, ...tasks.optional]);
  const ranked = [...view.all("node")]
    .filter((node) => !isDown(node) && node.id !== volumes[0]?.home?.nodeId)
    .map((node) => {
      const info = nodeInfoOf(node, view.tasksOfNode(node.id));
      const fitting = withRoomHeld(info, { required: [], optional }).taskCount - info.taskCount;
      const rank = [
        triedIds.lastIndexOf(node.id),
        avoidanceOf(info, "", nowMs),
        -fitting,
        volumesOn.get(node.id)?.length ?? 0,
        info.taskCount,
      ];
      return { item: node, id: node.id, rank };
    });
  return inOrder(ranked);
}

function inOrder<T>(ranked: readonly { item: T; id: string; rank: readonly number[] }[]): T[] {
  const compare = (a: readonly number[], b: readonly number[]) =>
    a.map((value, at) => value - (b[at] ?? 0)).find(Boolean);
  return ranked
    .toSorted((a, b) => compare(a.rank, b.rank) ?? byText(a.id, b.id))
    .map(({ item }) => item);
}
