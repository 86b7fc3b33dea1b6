import { type FileTable, fileTables, usesFile } from "../../../manager/common/file-references.ts";
import { servicesThatNeed } from "../../../manager/orchestrator/needed-objects.ts";
import { mayStillRun } from "../../../model/may-still-run.ts";
import type { Reconciler } from "../../../store/reconcile-loop.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { heldIds, isHeld } from "./holders.ts";

/** The poll interval while only tasks still use a version. Polling avoids handling the frequent task events. */
const recheckMs = 5_000;

/** Garbage-collects superseded versions of secrets and configs. A key is "secret/ID" or "config/ID". */
export const versionCollector: Reconciler = {
  name: "file versions",
  keysOf(event, view) {
    if (event.table === "secret" || event.table === "config") {
      return event.object.superseded ? [`${event.table}/${event.object.id}`] : [];
    }
    // A changed or removed service or release may have dropped the last reference to a version.
    const { table: kind, previous } = event;
    if (previous === undefined || (kind !== "service" && kind !== "release")) return [];
    return fileTables.flatMap((table) =>
      heldIds(previous, table)
        .filter((id) => view.get(table, id)?.superseded)
        .map((id) => `${table}/${id}`),
    );
  },
  allKeys: (view) =>
    fileTables.flatMap((table) =>
      [...view.all(table)].filter(({ superseded }) => superseded).map(({ id }) => `${table}/${id}`),
    ),
  reconcile(view, key, { nowMs }) {
    const [table, id] = key.split("/") as [FileTable, string];
    if (!view.get(table, id)?.superseded || isHeld(view, table, id)) return { changes: [] };
    if (isNeededByTask(view, table, id)) return { changes: [], wakeAtMs: nowMs + recheckMs };
    return { changes: [(tx) => tx.remove(table, id)] };
  },
};

// Also asks the orchestrator, because an ended task may be restarted with its old spec.
function isNeededByTask(view: StoreView, table: FileTable, id: string): boolean {
  for (const task of view.all("task")) {
    if (mayStillRun(task) && usesFile(task.spec, table, id)) return true;
  }
  return servicesThatNeed(view, [], (spec) => usesFile(spec, table, id)).length > 0;
}
