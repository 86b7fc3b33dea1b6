import { isDeepStrictEqual } from "node:util";
import { stackLabel } from "../../api/syntax/stack-label.ts";
import { backupLabels } from "../../api/syntax/volume-labels.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { restartPolicyOf } from "../defaults.ts";
import { normalEndpoint, normalPlacement, normalService, normalTask } from "./normal-form.ts";

type Spec = TaskSpec | null | undefined;

export const sameServiceSpec = comparing(normalService);
export const sameTaskSpec = comparing(normalTask);
export const samePlacement = comparing(normalPlacement);
export const sameEndpoint = comparing(normalEndpoint);

const sameRestart = comparing((restart: TaskSpec["restart"]) =>
  JSON.stringify(restartPolicyOf({ restart })),
);

/** Whether both specs give the same container. */
export const runsAlike = comparing((given: Spec) => {
  const spec = given && withSettingsOf(given, null);
  const container = spec?.container && {
    ...spec.container,
    mounts: spec.container.mounts.map(withLabelsOfTask),
  };
  return normalTask(spec && { ...spec, container: container ?? null });
});

/** Like `runsAlike`, but a forced update makes no difference. */
export function sameContainer(a: Spec, b: Spec): boolean {
  return runsAlike(a && { ...a, forceUpdate: b?.forceUpdate ?? 0 }, b);
}

/** Whether the specs differ in the number of replicas, and in nothing else. */
export function differsOnlyInReplicas(before: ServiceSpec | null, after: ServiceSpec): boolean {
  if (!before?.replicated || before.replicated.replicas === after.replicated?.replicas)
    return false;
  return sameServiceSpec(before, { ...after, replicated: before.replicated });
}

/** Whether a task is placed and restarted alike with both specs. */
export function sameSettings(a: Spec, b: Spec): boolean {
  const [one, other] = [a?.resources?.reservations, b?.resources?.reservations];
  return (
    (one?.nanoCpus ?? 0) === (other?.nanoCpus ?? 0) &&
    (one?.memoryBytes ?? 0) === (other?.memoryBytes ?? 0) &&
    samePlacement(a?.placement, b?.placement) &&
    sameRestart(a?.restart ?? null, b?.restart ?? null)
  );
}

/** Whether a new task would be placed, pulled and run alike with both specs. */
export function asksTheSame(a: Spec, b: Spec): boolean {
  const isSameLogin = a?.container?.registryAuth === b?.container?.registryAuth;
  return isSameLogin && sameSettings(a, b) && runsAlike(a, b);
}

/** The spec with all that no container shows from another one: placement, restart policy, reserved amounts and login. */
export function withSettingsOf(spec: TaskSpec, from: TaskSpec | null): TaskSpec {
  const { nanoCpus = 0, memoryBytes = 0 } = from?.resources?.reservations ?? {};
  const { limits = null, reservations } = spec.resources ?? {};
  const registryAuth = from?.container?.registryAuth ?? "";
  return {
    ...spec,
    container: spec.container && { ...spec.container, registryAuth },
    placement: from?.placement ?? null,
    restart: from?.restart ?? null,
    resources: {
      ...spec.resources,
      limits,
      reservations: { generic: [], pids: 0, ...reservations, nanoCpus, memoryBytes },
    },
  };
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
