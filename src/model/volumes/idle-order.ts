import type { VolumeOrder } from "../../gen/skep/VolumeOrder.ts";

/** An order that asks nothing of its node. */
export function idleOrder(id: string, name: string): VolumeOrder {
  const copies = { setAsideCopyIds: [], discardCopyIds: [] };
  return { id, name, home: null, receive: null, send: null, backup: null, ...copies };
}

/** Whether the order asks nothing of its node. */
export function isIdle(order: VolumeOrder): boolean {
  const { home, receive, backup, eviction, setAsideCopyIds, discardCopyIds } = order;
  const copies = setAsideCopyIds.length + discardCopyIds.length;
  return !home && !receive && !backup && !eviction && copies === 0;
}
