import type { Node } from "../../gen/skep/Node.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import type { VolumeCopy } from "../../gen/skep/VolumeCopy.ts";
import type { VolumeHome } from "../../gen/skep/VolumeHome.ts";
import { mayHaveUnreportedData } from "../node-history.ts";
import { constraintsAllow } from "./allowed-nodes.ts";
import {
  activeCopiesOf,
  activeCopyOn,
  type CopyOnNode,
  copiesOn,
  inventoryOf,
  isDown,
} from "./copies.ts";
import { hasOlderGeneration } from "./generation.ts";
import type { VolumeView } from "./volume-view.ts";

/** Whether tasks can use a volume's home copy: the one copy that the leader has recorded as valid. */
export type HomeState =
  /** `copy` is undefined until the first task has created it, and on a node whose version reports no volumes. */
  | { readonly kind: "ready"; readonly node: Node; readonly copy: VolumeCopy | undefined }
  /** The node is down or was removed. */
  | { readonly kind: "unreachable" }
  /** Transient: the node has yet to activate the copy, or the leader has yet to forget a removed copy. */
  | { readonly kind: "activating" }
  /** The copy is older than the node reported earlier, as after restoring a disk snapshot. */
  | { readonly kind: "outdated" }
  /** `skep adopt` copied the data while Docker was still writing to it. */
  | ({ readonly kind: "unfinished" } & CopyOnNode)
  /** The node is up, and does not have the copy. */
  | { readonly kind: "lost" };

/** The result of choosing a home copy for a volume that has none. */
export type HomeChoice =
  /** There is no data, so the first task may run anywhere. */
  | { readonly kind: "free"; readonly empty: readonly CopyOnNode[] }
  /** A node has yet to remove an obsolete copy. */
  | { readonly kind: "clearing" }
  /** Exactly one copy has data, and becomes the home. */
  | { readonly kind: "only"; readonly held: CopyOnNode }
  /** The user must choose between the copies or, if there are none, decide whether to restore a backup. */
  | { readonly kind: "undecided"; readonly copies: readonly CopyOnNode[] }
  /** The data may be on one of these nodes, which have not reported their volumes. */
  | { readonly kind: "unknown"; readonly nodes: readonly Node[] };

/** The state of a volume's home. */
export function homeStateOf(view: VolumeView, name: string, home: VolumeHome): HomeState {
  const node = view.get("node", home.nodeId);
  if (node === undefined || isDown(node) || node.description?.shuttingDown === true) {
    return { kind: "unreachable" };
  }
  const copy = activeCopyOn(node, name);
  const isHomeCopy = copy?.id === home.copyId;
  const isCopyUnreported = home.copyId === "";
  if (isHomeCopy && hasOlderGeneration(copy, home)) return { kind: "outdated" };
  if (isHomeCopy || isCopyUnreported) {
    return copy?.unfinishedAdoption
      ? { kind: "unfinished", node, copy }
      : { kind: "ready", node, copy };
  }
  // A transfer has chosen the copy, but its node has not yet reported it under the volume's name.
  const awaitsActivation = home.isNew;
  if (inventoryOf(node) === undefined) {
    return awaitsActivation ? { kind: "activating" } : { kind: "ready", node, copy };
  }
  const isPresent = copiesOn(node, name).some(({ id }) => id === home.copyId);
  const isRemoved = inventoryOf(node)?.removedCopyIds.includes(home.copyId) && !isPresent;
  return { kind: (awaitsActivation && isPresent) || isRemoved ? "activating" : "lost" };
}

/** The home copy, if its node is up and has reported it, and tasks can use it. */
export function usableHomeCopyOf(view: VolumeView, { name, home }: Volume): VolumeCopy | undefined {
  const state = home && homeStateOf(view, name, home);
  return state?.kind === "ready" ? state.copy : undefined;
}

/** Which of the existing copies becomes the home. `spec` is that of a task that needs the volume. */
export function chooseHome(view: VolumeView, volume: Volume, spec: TaskSpec | null): HomeChoice {
  const nodes = [...view.all("node")];
  const homeNodeIds = new Set(view.volumesNamed(volume.name).map(({ home }) => home?.nodeId));
  const obsoleteIds = new Set([
    ...volume.discardedCopyIds,
    ...volume.replaced.map((r) => r.copyId),
  ]);
  const active = activeCopiesOf(nodes, volume.name).filter(({ node }) => !homeNodeIds.has(node.id));
  if (active.some(({ node, copy }) => obsoleteIds.has(copy.id) && !isDown(node))) {
    return { kind: "clearing" };
  }
  const allowed = nodes.filter((node) => constraintsAllow(spec, node));
  const withoutInventory = nodesWithoutInventory(allowed);
  // A dormant volume was recorded for a service with 0 replicas, so no task reveals where its data is.
  if (volume.wasDormant && withoutInventory.length > 0)
    return { kind: "unknown", nodes: withoutInventory };
  const isAllowed = ({ node }: CopyOnNode): boolean => allowed.includes(node);
  const remaining = active.filter(({ copy }) => !obsoleteIds.has(copy.id));
  const nonEmpty = remaining.filter(({ copy }) => !copy.isEmpty);
  // A service constrained to one node takes that node's copy. A duplicate volume (id NAME@SERVICE) exists only because
  // constraints exclude the original's home, so it never takes a copy from an excluded node.
  const isPinned = allowed.length === 1 && nonEmpty.some(isAllowed);
  const isDuplicate = volume.id !== volume.name;
  const copies = isPinned || isDuplicate ? nonEmpty.filter(isAllowed) : nonEmpty;
  const [held] = copies;
  if (held === undefined && volume.mayHaveBackup) return { kind: "undecided", copies };
  const diverged = nodes.filter(mayHaveUnreportedData);
  if (held === undefined && diverged.length > 0) return { kind: "unknown", nodes: diverged };
  if (held === undefined) return { kind: "free", empty: remaining.filter(isAllowed) };
  // If an earlier home copy was removed, any remaining copy is stale, so the user must confirm it.
  return copies.length === 1 && !volume.hadHome
    ? { kind: "only", held }
    : { kind: "undecided", copies };
}

/** The nodes whose stored description has no volumes. Excludes joining nodes, which have no description yet. */
export function nodesWithoutInventory(nodes: Iterable<Node>): Node[] {
  return [...nodes].filter((node) => node.description && inventoryOf(node) === undefined);
}
