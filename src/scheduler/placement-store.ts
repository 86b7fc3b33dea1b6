import type { VolumeView } from "../model/volumes/volume-view.ts";
import type { StoreListener } from "../store/store.ts";
import type { StoreView, Transaction } from "../store/store-view.ts";

/** The part of a transaction that the scheduler uses. */
export type PlacementTransaction = Pick<Transaction, "get" | "update" | "tasksOfService"> &
  VolumeView;

/** The part of the store that the scheduler uses. */
export interface PlacementStore {
  view(): Pick<StoreView, "get" | "all" | "tasksOfNode" | "tasksOfService"> & VolumeView;
  subscribe(listener: StoreListener): () => void;
  onReset(listener: () => void): () => void;
  catchUp(): Promise<void>;
  batch(changes: Iterable<(tx: PlacementTransaction) => void>): Promise<void>;
}
