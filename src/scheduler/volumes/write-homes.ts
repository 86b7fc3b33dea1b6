import type { Task } from "../../gen/skep/Task.ts";
import { hostnameOf } from "../../model/volumes/copies.ts";
import { volumesOfTask } from "../../model/volumes/tracking.ts";
import type { PlacementTransaction } from "../placement-store.ts";
import { dataAnchorOf, writeMadeFolders } from "./path-anchor.ts";

/**
 * Makes the node the home of the task's volumes that have none, in the entry that assigns the task. Returns false and
 * writes nothing if its volumes or bind mounts no longer allow the node. The other volumes are written unchanged, so
 * that the entry is refused if one of them begins to move at the same time.
 */
export function writeHomes(tx: PlacementTransaction, task: Task, nodeId: string): boolean {
  const anchor = dataAnchorOf(tx, task);
  const node = tx.get("node", nodeId);
  if (node === undefined || anchor.kind === "wait") return false;
  if ("pin" in anchor && anchor.pin.nodeId !== nodeId) return false;
  if (anchor.kind === "some" && anchor.excluded.includes(nodeId)) return false;
  writeMadeFolders(tx, task, node);
  const home = { nodeId, copyId: "", hostname: hostnameOf(node), isNew: false };
  for (const volume of volumesOfTask(tx, task)) {
    tx.update("volume", { ...volume, home: volume.home ?? home });
  }
  return true;
}
