import { assertReleaseChange } from "../../src/platform/deploys/manager/releases/invariants.ts";
import { assertVolumeChange } from "../../src/platform/storage/manager/volumes/invariants.ts";
import { assertTaskChange } from "../../src/store/invariants.ts";
import type { StoreEvent } from "../../src/store/objects.ts";
import type { Store } from "../../src/store/store.ts";
import type { StoreView } from "../../src/store/store-view.ts";

/** After each transaction, asserts the invariants of the tasks, volumes and releases that it has written. */
export function watchInvariants(
  store: Store,
  onViolation: (error: unknown) => void = failTest,
): void {
  store.subscribe((events, _index, isRestored) => {
    try {
      if (!isRestored) for (const event of events) assertEvent(store.view(), event);
    } catch (error) {
      onViolation(error);
    }
  });
}

/** The store and its loops would only log an error, so this one is thrown where nothing catches it. */
export function failTest(error: unknown): void {
  queueMicrotask(() => {
    throw error;
  });
}

function assertEvent(view: StoreView, { kind, table, object, previous }: StoreEvent): void {
  if (kind === "remove") return;
  if (table === "task") assertTaskChange(previous ?? object, object);
  if (table === "volume") assertVolumeChange(view, object, previous);
  if (table === "release") assertReleaseChange(view, object, previous);
}
