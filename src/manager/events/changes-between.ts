import { type StoreEvent, tableNames, versionOf } from "../../store/objects.ts";
import type { StoreView } from "../../store/store-view.ts";
import { isPendingDelete } from "../common/resolve.ts";

const tables = tableNames.filter((table) => table !== "cluster" && table !== "task");

/**
 * Returns the events that lead from one state to another: one for all changes of an object, and none for an object that
 * was created and removed in between. Tasks and the cluster object are omitted, because `docker events` does not show
 * them.
 */
export function* changesBetween(before: StoreView, after: StoreView): Generator<StoreEvent> {
  for (const table of tables) {
    for (const object of before.all(table)) {
      if (after.get(table, object.id) !== undefined) continue;
      yield { kind: "remove", table, object, previous: object } as StoreEvent;
    }
    for (const object of after.all(table)) {
      const previous = before.get(table, object.id);
      if (previous === undefined) {
        if (!isPendingDelete(object)) yield { kind: "create", table, object } as StoreEvent;
      } else if (versionOf(previous) !== versionOf(object)) {
        yield { kind: "update", table, object, previous } as StoreEvent;
      }
    }
  }
}
