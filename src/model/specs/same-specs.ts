import { isDeepStrictEqual } from "node:util";
import { imageLabel, stackLabel } from "../../api/syntax/stack-label.ts";
import { backupLabels } from "../../api/syntax/volume-labels.ts";
import type { Mount } from "../../gen/skep/Mount.ts";
import type { ServiceSpec } from "../../gen/skep/ServiceSpec.ts";
import type { TaskSpec } from "../../gen/skep/TaskSpec.ts";
import { restartPolicyOf, stopGracePeriodMs } from "../defaults.ts";
import { imageKey } from "../images/image-key.ts";
import { toDuration } from "../time.ts";
import { normalEndpoint, normalPlacement, normalService, normalTask } from "./normal-form.ts";

type Spec = TaskSpec | null | undefined;

export const sameServiceSpec = equalityBy((spec: ServiceSpec | null | undefined, other) =>
  normalService(spec && { ...spec, task: withGracePeriod(spec.task, other?.task) }),
);
export const sameTaskSpec = equalityBy((spec: Spec, other) =>
  normalTask(withGracePeriod(spec, other)),
);
export const samePlacement = equalityBy(normalPlacement);
export const sameEndpoint = equalityBy(normalEndpoint);

const sameRestart = equalityBy((restart: TaskSpec["restart"]) =>
  JSON.stringify(restartPolicyOf({ restart })),
);

/** Whether both specs produce the same container, and have the same `forceUpdate` counter. */
export const sameRuntimeSpec = equalityBy((original: Spec, other) => {
  // Blank the settings that do not affect the container.
  const spec = original && withSettingsOf(original, null);
  // Clients that fill in defaults have stored the usual grace period for databases too, which must not replace a task.
  const isDefault = hasDefaultGracePeriod(original, other);
  const container = spec?.container && {
    ...spec.container,
    stopGracePeriod: isDefault ? null : spec.container.stopGracePeriod,
    mounts: spec.container.mounts.map(withRelevantLabels),
  };
  return normalTask(spec && { ...spec, container: container ?? null });
});

/** Like `sameRuntimeSpec`, but ignores forced updates. */
export function sameContainer(a: Spec, b: Spec): boolean {
  return sameRuntimeSpec(a && { ...a, forceUpdate: b?.forceUpdate ?? 0 }, b);
}

/** Whether the specs differ in the number of replicas, and in nothing else. */
export function differsOnlyInReplicas(before: ServiceSpec | null, after: ServiceSpec): boolean {
  if (!before?.replicated || before.replicated.replicas === after.replicated?.replicas)
    return false;
  return sameServiceSpec(before, { ...after, replicated: before.replicated });
}

/**
 * Whether both specs belong to the same revision. They may differ in what scaling and restarts change, and in what
 * clients look up anew for each write: the registry credentials, and the digest and platforms of an unpinned image.
 */
export function sameRevision(a: ServiceSpec | null, b: ServiceSpec | null): boolean {
  if (!a?.task?.container || !b?.task?.container) return sameServiceSpec(a, b);
  const [task, { image, registryAuth }] = [b.task, b.task.container];
  const [keyA, keyB] = [imageKey(a.task.container.image), imageKey(image)];
  const isOnlyPinned = keyA.tag === keyB.tag && (keyA.digest === "" || keyB.digest === "");
  const placement = {
    constraints: [],
    preferences: [],
    maxReplicasPerNode: 0,
    ...a.task.placement,
  };
  const aligned = {
    ...a.task,
    forceUpdate: task.forceUpdate,
    container: { ...a.task.container, registryAuth, ...(isOnlyPinned && { image }) },
    placement: { ...placement, platforms: task.placement?.platforms ?? [] },
  };
  return sameServiceSpec(
    withoutImageLabel({ ...a, task: aligned, replicated: b.replicated ?? null }),
    withoutImageLabel(b),
  );
}

/** Whether both specs have the same reservations, placement, restart policy and grace period. */
export function sameSettings(a: Spec, b: Spec): boolean {
  const [reservedA, reservedB] = [a?.resources?.reservations, b?.resources?.reservations];
  return (
    (reservedA?.nanoCpus ?? 0) === (reservedB?.nanoCpus ?? 0) &&
    (reservedA?.memoryBytes ?? 0) === (reservedB?.memoryBytes ?? 0) &&
    samePlacement(a?.placement, b?.placement) &&
    gracePeriodMs(a, b) === gracePeriodMs(b, a) &&
    sameRestart(a?.restart ?? null, b?.restart ?? null)
  );
}

/** Whether a new task would be scheduled, pulled and run identically with both specs. */
export function sameTaskRequirements(a: Spec, b: Spec): boolean {
  const isSameLogin = a?.container?.registryAuth === b?.container?.registryAuth;
  return isSameLogin && sameSettings(a, b) && sameRuntimeSpec(a, b);
}

/**
 * Copies the settings that do not affect the container itself from `from` into `spec`: placement, restart policy,
 * reservations and registry credentials. Also copies the grace period, which may be another default.
 */
export function withSettingsOf(spec: TaskSpec, from: TaskSpec | null): TaskSpec {
  const { nanoCpus = 0, memoryBytes = 0 } = from?.resources?.reservations ?? {};
  const { limits = null, reservations } = spec.resources ?? {};
  const registryAuth = from?.container?.registryAuth ?? "";
  const stopGracePeriod = (from ?? spec).container?.stopGracePeriod ?? null;
  return {
    ...spec,
    container: spec.container && { ...spec.container, registryAuth, stopGracePeriod },
    placement: from?.placement ?? null,
    restart: from?.restart ?? null,
    resources: {
      ...spec.resources,
      limits,
      reservations: { generic: [], pids: 0, ...reservations, nanoCpus, memoryBytes },
    },
  };
}

// A stack deploy repeats the image in a label, which `service update --image` leaves as it is.
function withoutImageLabel(spec: ServiceSpec): ServiceSpec {
  if (!spec.annotations) return spec;
  const { [imageLabel]: _image, ...labels } = spec.annotations.labels;
  return { ...spec, annotations: { ...spec.annotations, labels } };
}

function equalityBy<T>(normalize: (spec: T, other: T) => string): (a: T, b: T) => boolean {
  return (a, b) => isDeepStrictEqual(a, b) || normalize(a, b) === normalize(b, a);
}

// The default is that of a database if either spec is one, because the leader classifies only what it has accepted.
function gracePeriodMs(spec: Spec, other: Spec): number {
  const classified = spec?.database?.isDatabase ? spec : other;
  return stopGracePeriodMs({ ...classified, container: spec?.container ?? null });
}

function withGracePeriod(spec: Spec, other: Spec): TaskSpec | null {
  if (!spec?.container) return spec ?? null;
  const stopGracePeriod = toDuration(gracePeriodMs(spec, other));
  return { ...spec, container: { ...spec.container, stopGracePeriod } };
}

// The normal form knows only the usual default.
function hasDefaultGracePeriod(spec: Spec, other: Spec): boolean {
  const unset = spec && { ...spec, container: null };
  return gracePeriodMs(spec, other) === gracePeriodMs(unset, other);
}

// Drops the volume labels whose change needs no new task.
function withRelevantLabels(mount: Mount): Mount {
  if (!mount.volume) return mount;
  const isAnonymous = mount.source === "";
  // Tasks do not need backup labels, because the leader reads them from the service. The schedule's key, `skep.backup`,
  // is the prefix of all backup labels.
  const isBackupLabel = (key: string) => key.startsWith(backupLabels.schedule);
  // A new task would not relabel an existing named volume, so only the labels that select its data matter.
  const selectsData = (key: string) => key.startsWith("skep.") || key === stackLabel;
  const labels = Object.entries(mount.volume.labels).filter(
    ([key]) => !isBackupLabel(key) && (isAnonymous || selectsData(key)),
  );
  return { ...mount, volume: { ...mount.volume, labels: Object.fromEntries(labels) } };
}
