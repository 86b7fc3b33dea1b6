import type { Node } from "../../gen/skep/Node.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import type { VolumeCopy } from "../../gen/skep/VolumeCopy.ts";
import type { VolumeHome } from "../../gen/skep/VolumeHome.ts";
import { allows } from "./allowed-nodes.ts";
import {
  activeCopiesOf,
  activeCopyOn,
  copiesOn,
  type HeldCopy,
  inventoryOf,
  isDown,
} from "./copies.ts";
import { isOlder } from "./generation.ts";
import type { VolumeView } from "./volume-view.ts";

/** Whether tasks can use a volume that has a home. */
export type HomeState =
  /** `copy` is undefined until the first task has created it, and on a node whose version reports no volumes. */
  | { readonly kind: "ready"; readonly node: Node; readonly copy: VolumeCopy | undefined }
  /** The node is down or was removed. */
  | { readonly kind: "unreachable" }
  /** The node has yet to put the copy under the volume's name, or the leader to forget one that was removed. */
  | { readonly kind: "activating" }
  /** The node has the copy in an earlier state than it has reported before. */
  | { readonly kind: "outdated" }
  /** The copy came from Docker while that was writing to it. */
  | ({ readonly kind: "unfinished" } & HeldCopy)
  /** The node is up, and does not have the copy. */
  | { readonly kind: "lost" };

/** What becomes of a volume that has no home. */
export type Choice =
  /** There is no data, so the first task may run anywhere. */
  | { readonly kind: "free"; readonly empty: readonly HeldCopy[] }
  /** A node has yet to get rid of a copy. */
  | { readonly kind: "clearing" }
  | { readonly kind: "only"; readonly held: HeldCopy }
  /** Only the user can know which copy is the right one, or without any, whether a backup has the data. */
  | { readonly kind: "undecided"; readonly copies: readonly HeldCopy[] }
  /** The data may be on one of these nodes, whose version reports no volumes. */
  | { readonly kind: "unknown"; readonly nodes: readonly Node[] };

/** Pure: the state of a volume's home. */
export function homeStateOf(view: VolumeView, name: string, home: VolumeHome): HomeState {
  const node = view.get("node", home.nodeId);
  if (node === undefined || isDown(node) || node.description?.shuttingDown === true) {
    return { kind: "unreachable" };
  }
  const copy = activeCopyOn(node, name);
  if (copy?.id === home.copyId && isOlder(copy, home)) return { kind: "outdated" };
  if (copy?.unfinishedAdoption && ["", copy.id].includes(home.copyId)) {
    return { kind: "unfinished", node, copy };
  }
  if (home.copyId === "" || copy?.id === home.copyId) return { kind: "ready", node, copy };
  if (inventoryOf(node) === undefined) {
    return home.isNew ? { kind: "activating" } : { kind: "ready", node, copy };
  }
  const isThere = copiesOn(node, name).some(({ id }) => id === home.copyId);
  const isRemoved = inventoryOf(node)?.removedCopyIds.includes(home.copyId) && !isThere;
  return { kind: (home.isNew && isThere) || isRemoved ? "activating" : "lost" };
}

/** Pure: the home's copy, if its node is up and has reported it, and tasks can use it. */
export function soundCopyOf(view: VolumeView, { name, home }: Volume): VolumeCopy | undefined {
  const state = home && homeStateOf(view, name, home);
  return state?.kind === "ready" ? state.copy : undefined;
}

/** Pure: which of the existing copies becomes the home. `spec` is that of a task that needs the volume. */
export function choiceOf(view: VolumeView, volume: Volume, spec: TaskSpec | null): Choice {
  const nodes = [...view.all("node")];
  const taken = new Set(view.volumesNamed(volume.name).map(({ home }) => home?.nodeId));
  const leaving = new Set([...volume.discardedCopyIds, ...volume.replaced.map((r) => r.copyId)]);
  const active = activeCopiesOf(nodes, volume.name).filter(({ node }) => !taken.has(node.id));
  if (active.some(({ node, copy }) => leaving.has(copy.id) && !isDown(node))) {
    return { kind: "clearing" };
  }
  // A service that is pinned to one node takes that node's copy. A duplicate volume exists because of constraints,
  // so it never takes a copy from a node that they exclude.
  const allowed = nodes.filter((node) => allows(spec, node));
  const silent = nodesWithoutInventory(allowed);
  if (volume.wasDormant && silent.length > 0) return { kind: "unknown", nodes: silent };
  const isAllowed = ({ node }: HeldCopy): boolean => allowed.includes(node);
  const staying = active.filter(({ copy }) => !leaving.has(copy.id));
  const filled = staying.filter(({ copy }) => !copy.isEmpty);
  const isPinned = allowed.length === 1 && filled.some(isAllowed);
  const copies = isPinned || volume.id !== volume.name ? filled.filter(isAllowed) : filled;
  const [held] = copies;
  if (held === undefined && volume.mayHaveBackup) return { kind: "undecided", copies };
  if (held === undefined) return { kind: "free", empty: staying.filter(isAllowed) };
  return copies.length === 1 && !volume.hadHome
    ? { kind: "only", held }
    : { kind: "undecided", copies };
}

/** The nodes whose version reports no volumes. One that is just joining has no description at all. */
export function nodesWithoutInventory(nodes: Iterable<Node>): Node[] {
  return [...nodes].filter((node) => node.description && inventoryOf(node) === undefined);
}
