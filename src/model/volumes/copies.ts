import type { Node } from "../../gen/skep/Node.ts";
import type { VolumeCopy } from "../../gen/skep/VolumeCopy.ts";
import type { VolumeInventory } from "../../gen/skep/VolumeInventory.ts";

/** A copy of a volume (one folder with its data), and the node that has reported it. */
export interface CopyOnNode {
  readonly node: Node;
  readonly copy: VolumeCopy;
}

const indexes = new WeakMap<VolumeInventory, ReadonlyMap<string, readonly VolumeCopy[]>>();

/** What the node has last reported of its volumes; undefined for versions that report nothing. */
export function inventoryOf(node: Node | undefined): VolumeInventory | undefined {
  return node?.description?.volumes ?? undefined;
}

/** The node's copies of the volumes with this name. */
export function copiesOn(node: Node | undefined, name: string): readonly VolumeCopy[] {
  const inventory = inventoryOf(node);
  if (inventory === undefined) return [];
  const index = indexes.get(inventory) ?? Map.groupBy(inventory.copies, ({ name }) => name);
  indexes.set(inventory, index);
  return index.get(name) ?? [];
}

/** The active copy: the one that a container on this node gets when it mounts the volume. */
export function activeCopyOn(node: Node | undefined, name: string): VolumeCopy | undefined {
  return copiesOn(node, name).find(({ state }) => state === "COPY_ACTIVE");
}

/**
 * All copies of the volumes with this name, sorted by node id. The copies of a host that has rejoined appear under two
 * node ids; the node that is not down wins.
 */
export function copiesOf(nodes: Iterable<Node>, name: string): CopyOnNode[] {
  const found = new Map<string, CopyOnNode>();
  for (const node of nodes) {
    for (const copy of copiesOn(node, name)) {
      const other = found.get(copy.id);
      if (other === undefined || isDown(other.node)) found.set(copy.id, { node, copy });
    }
  }
  return [...found.values()].sort((a, b) =>
    a.node.id + a.copy.id < b.node.id + b.copy.id ? -1 : 1,
  );
}

/** The active copies on all of these nodes. */
export function activeCopiesOf(nodes: Iterable<Node>, name: string): CopyOnNode[] {
  return copiesOf(nodes, name).filter(({ copy }) => copy.state === "COPY_ACTIVE");
}

/** Whether the node is down or was removed. */
export function isDown(node: Node | undefined): boolean {
  return node === undefined || node.status?.state === "DOWN";
}

/** The node's display name for messages. */
export function hostnameOf(node: Node): string {
  return node.description?.hostname || node.id;
}
