import { isDeepStrictEqual } from "node:util";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { backupLabels } from "../../api/syntax/volume-labels.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { normalEndpoint, normalPlacement, normalService, normalTask } from "./normal-form.ts";

export const sameServiceSpec = comparing(normalService);
export const sameTaskSpec = comparing(normalTask);
export const samePlacement = comparing(normalPlacement);
export const sameEndpoint = comparing(normalEndpoint);

/** Whether a task that runs with one spec serves for the other too, provided that its node does. */
export const runsAlike = comparing((spec: TaskSpec | null | undefined) => {
  const container = spec?.container && {
    ...spec.container,
    registryAuth: "",
    mounts: spec.container.mounts.map(withLabelsOfTask),
  };
  return normalTask(spec && { ...spec, placement: null, container: container ?? null });
});

/** Whether a new task would be placed, pulled and run alike with both specs. */
export function asksTheSame(a: TaskSpec | null | undefined, b: typeof a): boolean {
  const isSameLogin = a?.container?.registryAuth === b?.container?.registryAuth;
  return isSameLogin && runsAlike(a, b) && samePlacement(a?.placement, b?.placement);
}

function comparing<T>(normal: (spec: T) => string): (a: T, b: T) => boolean {
  return (a, b) => isDeepStrictEqual(a, b) || normal(a) === normal(b);
}

// The leader reads the settings of backups from the service. A new task would not relabel a volume that exists, so of a
// named one only those labels count that decide which data a task gets.
function withLabelsOfTask(mount: Mount): Mount {
  if (!mount.volume) return mount;
  const labels = Object.entries(mount.volume.labels).filter(
    ([key]) =>
      !key.startsWith(backupLabels.schedule) &&
      (mount.source === "" || key.startsWith("skep.") || key === stackLabel),
  );
  return { ...mount, volume: { ...mount.volume, labels: Object.fromEntries(labels) } };
}
