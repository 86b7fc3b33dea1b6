import type { Node } from "../../../../../gen/skep/Node.ts";
import type { Volume } from "../../../../../gen/skep/Volume.ts";
import { hasFeature } from "../../../../../model/features/features.ts";
import { hostnameOf } from "../../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../../store/store-view.ts";

/**
 * The warning for a move from or to a node of 0.7.0 or earlier. Such a target removes XFS's aliases of the ACLs that it
 * has just set. The source cannot prevent that, and nobody else knows the target's file system.
 */
export function unverifiedMoveWarning(
  view: StoreView,
  moving: readonly Volume[],
  target: Node,
): { warning?: string } {
  const sources = moving.flatMap(({ home }) => view.get("node", home?.nodeId ?? "") ?? []);
  const older = [target, ...sources].find(
    ({ description }) => !hasFeature(description, "verified-moves"),
  );
  if (older === undefined || moving.length === 0) return {};
  const risk = older === target ? ", and loses ACLs if that node keeps volumes on XFS" : "";
  return {
    warning: `node ${hostnameOf(older)} runs an older version of Skep, so the move is not verified${risk}; the old copy is kept for seven days`,
  };
}
