import { versionOf } from "./objects.ts";
import type { StoreChange } from "./store-entry.ts";
import type { StoreView } from "./store-view.ts";

// A release has a step for each service, and is written again for each step. If the log got all of it each time, a
// deploy would write the square of its services. Only entries have patches; tables and snapshots have whole releases.

/** The large parts of a release that its steps leave alone, as a patch has them. */
const omitted = { origin: null, networks: [], files: [] };

/** Pure: an update of a release with only the steps that differ from the stored ones. Other changes stay as they are. */
export function asPatch(change: StoreChange, view: StoreView): StoreChange {
  if (change.table !== "release" || change.kind !== "update") return change;
  const { warnings, ...release } = change.object;
  const stored = view.get("release", release.id);
  // Stored objects are frozen, so a part that is the same object is unchanged.
  const fits =
    stored !== undefined &&
    versionOf(stored) === change.expectedIndex &&
    stored.steps.length === release.steps.length &&
    stored.origin === release.origin &&
    stored.networks === release.networks &&
    stored.files === release.files &&
    stored.warnings === warnings;
  if (!fits) return change;
  const positions = release.steps.flatMap((step, at) => (step === stored.steps[at] ? [] : at));
  const steps = positions.flatMap((at) => release.steps[at] ?? []);
  return { ...change, object: { ...release, ...omitted, steps, patch: { positions } } };
}

/** Pure: reverses `asPatch`. The change must have passed the check of its version. */
export function asWhole(change: StoreChange, view: StoreView): StoreChange {
  if (change.table !== "release") return change;
  // The decoder leaves out an optional field that is absent, such as the warnings, and marks one that is present.
  const { patch, _patch, ...release } = change.object;
  const stored = view.get("release", release.id);
  if (!patch || stored === undefined) return change;
  const changed = new Map(patch.positions.map((at, index) => [at, release.steps[index]]));
  const steps = stored.steps.map((step, at) => changed.get(at) ?? step);
  const { origin, networks, files } = stored;
  return { ...change, object: { ...stored, ...release, origin, networks, files, steps } };
}
