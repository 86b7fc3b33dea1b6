import {
  managedVolumeKey,
  sharedFilesLabel,
  sharedFilesLabels,
} from "../../../../api/syntax/managed-volume.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { ReleaseStep } from "../../../../gen/skep/ReleaseStep.ts";
import { type FileMount, fileMountsOf } from "../../../../model/managed/file-mounts.ts";
import { withJoinedVolumes } from "../../../../model/managed/joined-files.ts";
import { dataOwnerNamed } from "../../../../model/managed/records.ts";
import { nameOf } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { isJob } from "../../../../model/service-mode.ts";
import { sameRuntimeSpec } from "../../../../model/specs/same-specs.ts";
import { inventoryOf } from "../../../../model/volumes/copies.ts";
import { isSingleReplica, mustSpreadReplicas } from "../../../../model/volumes/sharing.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { withContainer } from "./renewals.ts";

// All mounts of a project file that some task may write use one volume, which a container label names (decision 0216).
// A mount that may have data keeps its volume, so nothing is lost or merged.

/** A mount as it will be after the release. */
interface PlannedMount extends FileMount {
  /** Set if the mount must keep its current volume, because that may hold its data. */
  readonly existingKey: string | undefined;
  /** Whether the service has this mount already, and a change of its label would be the only reason to restart it. */
  readonly isSettled: boolean;
  readonly wasWritable: boolean;
}

/** Labels the mounts of a request's services, except where that alone would restart a service. */
export function withSharedFiles(
  view: StoreView,
  request: CreateReleaseRequest,
): CreateReleaseRequest {
  return { ...request, services: withLabels(view, request, request.services, []) };
}

/** Also labels the existing mounts of the services whose tasks the planned steps replace anyway. */
export function withJoinedFiles(
  view: StoreView,
  request: CreateReleaseRequest,
  steps: readonly ReleaseStep[],
): ReleaseStep[] {
  if (request.isRollback || request.origin?.inputs?.basedOn) return [...steps];
  const replaced = steps.filter(
    ({ before, spec }) => before && !sameRuntimeSpec(before.task, spec?.task),
  );
  const labelled = withLabels(view, request, steps, replaced.map(nameOf));
  return steps.map((step, index) => (replaced.includes(step) && labelled[index]) || step);
}

/** Keeps the mounts of a stack's rollback on the shared volumes that they have joined since the earlier release. */
export function withJoinsKept(view: StoreView, steps: readonly ReleaseStep[]): ReleaseStep[] {
  const currentOf = (step: ReleaseStep) => dataOwnerNamed(view, step.name)?.spec;
  const restored = steps.flatMap(({ spec }) => fileMountsOf(spec));
  const current = steps.map(currentOf).flatMap(fileMountsOf);
  const hasWriter = (mounts: readonly FileMount[], file: FileMount) =>
    mounts.some(({ secretName, isReadOnly }) => secretName === file.secretName && !isReadOnly);
  // The same rule as in `keyOf`, for a file that is left with readers only.
  const stays = (mount: FileMount, { spec, sharedKey = "" }: FileMount) =>
    hasWriter(restored, mount) ||
    (!hasWriter(current, mount) && hasData(view, stackOfSpec(spec), sharedKey));
  return steps.map((step) => ({
    ...step,
    spec: step.spec && withJoinedVolumes(step.spec, currentOf(step), stays),
  }));
}

function withLabels(
  view: StoreView,
  { stack, untouchedServices }: CreateReleaseRequest,
  steps: readonly ReleaseStep[],
  replaced: readonly string[],
): ReleaseStep[] {
  const skipped = untouchedServices.filter((name) => !steps.some((step) => nameOf(step) === name));
  const mounts = [...steps, ...skipped.flatMap((name) => view.byName("service", name) ?? [])]
    .flatMap(({ spec }) => (stackOfSpec(spec) === stack ? fileMountsOf(spec) : []))
    .map((mount) => planMount(view, stack, mount, replaced.includes(mount.service)));
  return steps.map((step) => {
    const files = new Map<string, string>();
    for (const mount of mounts.filter(({ service }) => service === nameOf(step))) {
      const sameFile = mounts.filter(({ secretName }) => secretName === mount.secretName);
      const key = keyOf(view, stack, mount, sameFile);
      if (key !== undefined) files.set(mount.path, key);
    }
    const { [sharedFilesLabel]: _, ...labels } = step.spec?.task?.container?.labels ?? {};
    return withContainer(step, { labels: { ...labels, ...sharedFilesLabels(files) } });
  });
}

function planMount(
  view: StoreView,
  stack: string,
  mount: FileMount,
  isReplaced: boolean,
): PlannedMount {
  const owner = dataOwnerNamed(view, mount.service);
  const previous = fileMountsOf(owner?.spec).find(
    ({ path, secretName }) => path === mount.path && secretName === mount.secretName,
  );
  // A removed service has the id "".
  const running = owner?.id === "" ? undefined : previous;
  const getsReplicas = running && isSingleReplica(running) && !isSingleReplica(mount);
  const facts = {
    isSettled: running?.isReadOnly === mount.isReadOnly && !isReplaced && !getsReplicas,
    wasWritable: previous?.isReadOnly === false,
    sharedKey: previous?.sharedKey,
  };
  if (facts.sharedKey) return { ...mount, ...facts, existingKey: facts.sharedKey };
  // A running writer may have data that is not reported yet.
  const mayHaveData =
    (running && !running.isReadOnly && !isJob(running)) ||
    (!mount.isReadOnly && hasData(view, stack, mount.privateKey));
  const isStaying = mayHaveData && !isSharedForOtherFile(view, stack, mount);
  return { ...mount, ...facts, existingKey: isStaying ? mount.privateKey : undefined };
}

/** The volume for the mount's label. Without one, each slot of a writer has its private volume. */
function keyOf(
  view: StoreView,
  stack: string,
  mount: PlannedMount,
  sameFile: readonly PlannedMount[],
): string | undefined {
  const { sharedKey, existingKey, isSettled, privateKey } = mount;
  if (sameFile.every(({ isReadOnly }) => isReadOnly)) {
    // The readers keep what a removed service wrote. Adding `:ro` to the last writer returns to the project's file.
    if (sameFile.some(({ wasWritable }) => wasWritable)) return undefined;
    const keys = sameFile.flatMap((other) => other.sharedKey ?? []);
    return isSettled ? sharedKey : keys.sort().find((key) => hasData(view, stack, key));
  }
  // A mount without data of its own joins when the file gets a new writer.
  const hasNewWriter = sameFile.some(({ isReadOnly, wasWritable }) => !isReadOnly && !wasWritable);
  const mustJoin = hasNewWriter && existingKey === undefined;
  if (sharedKey !== undefined || (isSettled && !mustJoin)) return sharedKey;
  // Replicas that have written to their own copies, or can never meet on one node, keep a volume for each slot.
  const mayShareSlots =
    !hasData(view, stack, `${privateKey}-`) && !mustSpreadReplicas({ id: "", spec: mount.spec });
  const ownKey = mayShareSlots ? privateKey : undefined;
  if (existingKey !== undefined) return ownKey;
  const existingKeys = sameFile.flatMap((other) => other.existingKey ?? []).sort();
  if (existingKeys.length > 0)
    return existingKeys.find((key) => hasData(view, stack, key)) ?? existingKeys[0];
  const unprefixedSecretName = mount.secretName.slice(stack.length + 1);
  const fileKey = managedVolumeKey("shared", unprefixedSecretName);
  const needsFileVolume =
    sameFile.length > 1 ||
    hasData(view, stack, fileKey) ||
    isSharedForOtherFile(view, stack, mount);
  return needsFileVolume ? fileKey : ownKey;
}

/** Whether another service has joined the mount's private volume while that path had a different file. */
function isSharedForOtherFile(view: StoreView, stack: string, mount: FileMount): boolean {
  return [...view.all("service")]
    .flatMap(({ spec }) => (stackOfSpec(spec) === stack ? fileMountsOf(spec) : []))
    .some(
      ({ service, sharedKey, secretName }) =>
        service !== mount.service &&
        sharedKey === mount.privateKey &&
        secretName !== mount.secretName,
    );
}

/** Matches by prefix, to include the volumes of other replicas, whose names end in their slot number. */
function hasData(view: StoreView, stack: string, key: string): boolean {
  const copies = [...view.all("node")].flatMap((node) => inventoryOf(node)?.copies ?? []);
  return [...view.all("volume"), ...copies].some(({ name }) => name.startsWith(`${stack}_${key}`));
}
