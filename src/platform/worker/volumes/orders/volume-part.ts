import type { Logger } from "../../../../base/log.ts";
import type { VolumeInventory } from "../../../../gen/skep/VolumeInventory.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import type { Copies } from "../../../../worker/volumes/copies/copies.ts";

/** What a part adds to the inventory. The lists of all parts are joined. */
export type PartReport = Partial<
  Pick<VolumeInventory, "address" | "missingPrograms" | "transfers" | "backups" | "verified">
>;

export interface PartDeps {
  readonly copies: Copies;
  readonly reportNow: () => void;
  readonly log: Logger;
}

/** Carries out one kind of orders, such as those for transfers. It lives while the node is in a swarm. */
export interface VolumePart {
  /** Called before the node's first description. */
  start?(): Promise<void>;
  /** Called with all orders once the assignments are complete, and after each change. Must not throw. */
  follow(orders: readonly VolumeOrder[]): void;
  /** Asked every two seconds and after `VolumeAgent.reportNow`. Each difference is a write to Raft. */
  report?(): PartReport;
  /** Called when the daemon stops or the node leaves the swarm. */
  stop(): Promise<void>;
}
