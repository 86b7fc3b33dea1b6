import type { Service } from "../../gen/skep/Service.ts";
import type { StoreView } from "../../store/store-view.ts";
import type { Action } from "./actions.ts";
import type { Slot } from "./slots.ts";
import type { UpdateNote } from "./update-status.ts";

/** Has a say in each step of a rolling update. */
export interface UpdateGate {
  /** How many of the service's slots may stay without a place, or fail, without holding up the others. */
  excusedSlots?(service: Service, slots: number): number;
  /** The first gate that gives a verdict decides. `hasFailed` is about any new task. */
  judge?(
    service: Service,
    slots: readonly Slot[],
    hasFailed: boolean,
    nowMs: number,
  ): GateVerdict | undefined;
}

export type UpdateGates = (view: StoreView) => readonly UpdateGate[];

export interface GateVerdict extends UpdateNote {
  /** If there are any, the update takes no other step before they are applied. */
  readonly actions: readonly Action[];
  /** How many more slots may begin. The update is not complete unless that is unlimited. */
  readonly slotsMax: number;
  /** When to ask the gate again. */
  readonly atMs: number;
}
