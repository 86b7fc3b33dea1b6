import { temporaryRunIn } from "../../../../api/syntax/temporary-label.ts";
import type { Clock } from "../../../../base/clock.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import { type FileObject, fileTables } from "../../../../manager/common/file-references.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { isScaledToZero } from "../../../../model/stopped-service.ts";
import { timestampMs } from "../../../../model/time.ts";
import type { StoreEvent } from "../../../../store/objects.ts";
import type { Decision, Reconciler } from "../../../../store/reconcile-loop.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { unlessInUse } from "./removal-reconciler.ts";
import type { Removals } from "./remove-objects.ts";

/** How long a client may take from creating its last object to starting the command. */
export const startTimeoutMs = 10 * 60_000;
/** The time for the task to stop, and for a client that is still connected to remove the objects itself. */
export const removalDelayMs = 20_000;
/** How long the service of a detached command stays after its end, because it holds the run's result. */
export const resultRetentionMs = 24 * 3_600_000;

const tables = ["service", ...fileTables] as const;

/**
 * Removes the temporary objects of a `service run` whose client has gone. The one-off task is their lease, because it
 * lives as long as the client's connection, or a detached command. A key names the objects of one run.
 */
export class TemporaryObjects implements Reconciler {
  readonly name = "temporary objects";
  readonly #remove: Removals;
  readonly #clock: Clock;
  /** When each run ended. A run that an earlier leader has ended counts as one that never started. */
  readonly #endedAtMs = new Map<string, number>();

  constructor(remove: Removals, clock: Clock) {
    this.#remove = remove;
    this.#clock = clock;
  }

  keysOf(event: StoreEvent, view: StoreView): string[] {
    if (event.table === "service" || event.table === "secret" || event.table === "config")
      return keysOfObject(event.object);
    if (event.table !== "task" || !event.object.spec?.oneOff) return [];
    if (event.kind !== "remove" && event.object.desiredState !== "REMOVE") return [];
    const keys = keysOfObject(view.get("service", event.object.spec.oneOff.serviceId));
    for (const key of keys) this.#endedAtMs.set(key, this.#clock.now());
    return keys;
  }

  allKeys(view: StoreView): string[] {
    return tables.flatMap((table) => [...view.all(table)].flatMap(keysOfObject));
  }

  reconcile(view: StoreView, key: string, { nowMs }: { readonly nowMs: number }): Decision {
    const objects = tables.flatMap((table) =>
      [...view.all(table)]
        .filter((object) => keysOfObject(object).includes(key) && !isRemoved(object))
        .map(({ id, meta }) => ({ table, id, createdAtMs: timestampMs(meta?.createdAt) })),
    );
    if (objects.length === 0) this.#endedAtMs.delete(key);
    if (objects.length === 0 || objects.some(({ id }) => isInUse(view, id))) return { changes: [] };
    const endedAtMs = this.#endedAtMs.get(key);
    const unusedAtMs =
      endedAtMs === undefined
        ? Math.max(...objects.map(({ createdAtMs }) => createdAtMs)) + startTimeoutMs
        : endedAtMs + removalDelayMs;
    const resultTimes = objects
      .flatMap(({ id }) => view.get("service", id)?.runs?.runs ?? [])
      .filter(({ oneOff }) => oneOff?.isDetached)
      .map(({ endedAt }) => timestampMs(endedAt) + resultRetentionMs);
    const dueAtMs = Math.max(unusedAtMs, ...resultTimes);
    if (nowMs < dueAtMs) return { changes: [], wakeAtMs: dueAtMs };
    return {
      changes: objects.map(({ table, id }) =>
        unlessInUse((tx) =>
          table === "service"
            ? this.#remove.service(tx, id, nowMs)
            : this.#remove.file(tx, table, id, nowMs),
        ),
      ),
    };
  }
}

// Includes the stack, so that a deployer's label cannot affect the objects of another stack.
function keysOfObject(object: Service | FileObject | undefined): string[] {
  const run = temporaryRunIn(object?.spec?.annotations?.labels);
  return run ? [`${stackOfSpec(object?.spec)}/${run}`] : [];
}

// Such an object stays in the store until its last task has stopped.
function isRemoved(object: Service | FileObject): boolean {
  return Boolean("pendingDelete" in object ? object.pendingDelete : object.superseded);
}

// Whether the id is that of a service that has a running command, or to which somebody has given replicas.
function isInUse(view: StoreView, id: string): boolean {
  const service = view.get("service", id);
  if (service === undefined) return false;
  return (
    !isScaledToZero(service) ||
    view
      .tasksOfService("")
      .some(({ spec, desiredState }) => spec?.oneOff?.serviceId === id && desiredState !== "REMOVE")
  );
}
