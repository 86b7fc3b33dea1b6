import type { Logger } from "../../../../base/log.ts";
import type { VolumeInventory } from "../../../../gen/skep/VolumeInventory.ts";
import type { VolumeOrder } from "../../../../gen/skep/VolumeOrder.ts";
import type { Copies } from "../../../../worker/volumes/copies/copies.ts";

/** A part's contribution to the volume inventory. The lists from all parts are concatenated. */
export type PartReport = Partial<
  Pick<
    VolumeInventory,
    "address" | "missingPrograms" | "transfers" | "backups" | "verified" | "compared"
  >
>;

export interface PartDeps {
  readonly copies: Copies;
  readonly reportNow: () => void;
  readonly log: Logger;
}

/** Executes one kind of volume command, such as transfers or backups. Runs while the node is in a cluster. */
export interface VolumePart {
  /** Called before the node's first description. */
  start?(): Promise<void>;
  /** Called with all commands once the assignments are complete, and after each change. Must not throw. */
  follow(commands: readonly VolumeOrder[]): void;
  /** Polled every two seconds and after `VolumeAgent.reportNow`. Each change causes a Raft write. */
  report?(): PartReport;
  /** Called when the daemon stops or the node leaves the swarm. */
  stop(): Promise<void>;
}
