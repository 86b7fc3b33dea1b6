import type { VolumeOrder } from "../../../gen/skep/VolumeOrder.ts";

/** A volume command (`VolumeOrder`) that requires no action from its node. */
export function noopVolumeCommand(id: string, name: string): VolumeOrder {
  const copies = { setAsideCopyIds: [], discardCopyIds: [] };
  return { id, name, home: null, receive: null, send: null, backup: null, ...copies };
}

/** Whether the volume command requires no action from its node. */
export function isNoopVolumeCommand(command: VolumeOrder): boolean {
  const { home, receive, send, backup, eviction, setAsideCopyIds, discardCopyIds } = command;
  const copies = setAsideCopyIds.length + discardCopyIds.length;
  return !home && !receive && !send && !backup && !eviction && copies === 0;
}
