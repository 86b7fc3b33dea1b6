import type { Service } from "../gen/skep/Service.ts";
import type { ServiceSpec } from "../gen/skep/ServiceSpec.ts";
import type { StoreChange } from "./store-entry.ts";
import type { StoreView } from "./store-view.ts";

// A service is written whole at every change of its status, and holds up to ten specs. The spec of an earlier revision
// never changes, so only the entry that adds it contains it. Tables and snapshots have all specs.

/** Pure: an update of a service without the revision specs that are stored already. Other changes stay as they are. */
export function omitStoredSpecs(change: StoreChange, view: StoreView): StoreChange {
  return mapSpecs(change, view, (spec, stored) => (stored ? null : spec));
}

/** Pure: reverses `omitStoredSpecs`. The change must have passed the check of its version. */
export function addStoredSpecs(change: StoreChange, view: StoreView): StoreChange {
  return mapSpecs(change, view, (spec, stored) => spec ?? stored);
}

function mapSpecs(
  change: StoreChange,
  view: StoreView,
  map: (spec: ServiceSpec | null, stored: ServiceSpec | null) => ServiceSpec | null,
): StoreChange {
  if (change.table !== "service" || change.kind !== "update") return change;
  const history = change.object.revisionHistory;
  if (!history || history.revisions.length < 2) return change;
  const stored = view.get("service", change.object.id);
  const revisions = history.revisions.map((revision) => ({
    ...revision,
    spec: map(revision.spec, specOf(stored, revision.number)),
  }));
  return { ...change, object: { ...change.object, revisionHistory: { ...history, revisions } } };
}

function specOf(service: Service | undefined, number: number): ServiceSpec | null {
  const revisions = service?.revisionHistory?.revisions ?? [];
  return revisions.find((revision) => revision.number === number)?.spec ?? null;
}
