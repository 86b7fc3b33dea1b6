import { LiveView } from "./live-view.ts";
import { type ObjectOf, type TableName, tableNames } from "./objects.ts";
import type { StoreView, Transaction } from "./store-view.ts";
import { createTables, type Tables, tableOf } from "./tables/tables.ts";
import { OverlayTransaction } from "./transaction.ts";

const stepObjects = 100;

/** The state of one instant. Unlike the store's own views and transactions, these may be kept over an await. */
export interface StillCopy {
  readonly view: StoreView;
  /** A transaction that is never committed. */
  scratch(): Transaction;
}

/** Copies the store's tables, and shares their objects. Only the first step reads `view`. */
export function* stillCopy(view: StoreView): Generator<void, StillCopy> {
  const tables = createTables();
  // The tasks of a node keep their order, because they are replaced in it.
  const placed = [...view.all("node")].map(({ id }) => fill(tables, "task", view.tasksOfNode(id)));
  const all = tableNames.map((name) => fill(tables, name, [...view.all(name)]));
  for (const steps of [...placed, ...all]) yield* steps;
  return {
    view: new LiveView(tables, view.index),
    scratch: () => new OverlayTransaction(tables, view.index),
  };
}

function* fill<T extends TableName>(
  tables: Tables,
  name: T,
  objects: readonly ObjectOf[T][],
): Generator<void> {
  const table = tableOf(tables, name);
  for (const [index, object] of objects.entries()) {
    if (index % stepObjects === 0) yield;
    if (table.get(object.id) === undefined) table.put(object);
  }
}
