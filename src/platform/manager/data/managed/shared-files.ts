import {
  managedVolumeKey,
  sharedFilesIn,
  sharedFilesLabel,
  sharedFilesLabels,
} from "../../../../api/syntax/managed-volume.ts";
import { filesTargetOf } from "../../../../api/syntax/project-files/marks.ts";
import type { CreateReleaseRequest } from "../../../../gen/skep/CreateReleaseRequest.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import { taskStorageSpecOf } from "../../../../model/handover/storages.ts";
import { dataOwnerNamed } from "../../../../model/managed/records.ts";
import { composeSlotOf } from "../../../../model/mounts/managed-paths.ts";
import { specName } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { inventoryOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { withContainer } from "./renewals.ts";

/** A service's writable mount of a project file. */
interface FileMount {
  readonly service: string;
  readonly path: string;
  /** Identifies the file, because it derives from the file's path in the project. */
  readonly secretName: string;
  /** The name of the service's private volume for this path, without the stack's prefix. */
  readonly privateKey: string;
  /** The name of the shared volume that the service's label selects instead, also without the prefix. */
  readonly sharedKey: string | undefined;
}

/** A mount as it will be after the release. */
interface PlannedMount extends FileMount {
  /** Set if the mount must keep its current volume, because that may hold its data. */
  readonly existingKey: string | undefined;
}

/**
 * Adds labels so that services which mount the same project file writable share one volume for it. Only new mounts join
 * a shared volume, so no service loses data or restarts because of this (decision 0216).
 */
export function withSharedFiles(
  view: StoreView,
  request: CreateReleaseRequest,
): CreateReleaseRequest {
  const specs = [
    ...request.services.map(({ spec }) => spec),
    ...request.untouchedServices.flatMap((name) => view.byName("service", name)?.spec ?? []),
  ];
  const mounts = specs
    .filter((spec) => stackOfSpec(spec) === request.stack)
    .flatMap(fileMountsOf)
    .map((mount) => planMount(view, request.stack, mount));
  const services = request.services.map((step) => {
    const files = new Map<string, string>();
    for (const mount of mounts.filter(({ service }) => service === step.spec?.annotations?.name)) {
      const key = mount.existingKey
        ? mount.sharedKey
        : keyToJoin(view, request.stack, mount, mounts);
      if (key !== undefined) files.set(mount.path, key);
    }
    const { [sharedFilesLabel]: _, ...labels } = step.spec?.task?.container?.labels ?? {};
    return withContainer(step, { labels: { ...labels, ...sharedFilesLabels(files) } });
  });
  return { ...request, services };
}

function fileMountsOf(spec: ServiceSpec | null): FileMount[] {
  const composeSlot = composeSlotOf({ ...taskStorageSpecOf(spec), slot: 1 });
  if (!spec?.replicated || composeSlot === undefined) return [];
  const { secrets = [], labels } = spec.task?.container ?? {};
  return secrets.flatMap(({ secretName, file }) => {
    const target = filesTargetOf(file?.name);
    if (target?.use !== "files-rw") return [];
    return {
      service: specName(spec),
      path: target.path,
      secretName,
      privateKey: managedVolumeKey(composeSlot.key, target.path),
      sharedKey: sharedFilesIn(labels).get(target.path),
    };
  });
}

function planMount(view: StoreView, stack: string, mount: FileMount): PlannedMount {
  const owner = dataOwnerNamed(view, mount.service);
  const previous = fileMountsOf(owner?.spec ?? null).find(({ path }) => path === mount.path);
  const isSameFile = previous?.secretName === mount.secretName;
  if (isSameFile && previous.sharedKey)
    return { ...mount, sharedKey: previous.sharedKey, existingKey: previous.sharedKey };
  // A service that still exists (a removed one has the id "") may have written data that is not reported yet.
  const mayHaveData = (isSameFile && owner?.id !== "") || hasData(view, stack, mount.privateKey);
  const isStaying = mayHaveData && !isSharedForOtherFile(view, stack, mount);
  return { ...mount, sharedKey: undefined, existingKey: isStaying ? mount.privateKey : undefined };
}

/** The shared volume that a new mount should use; undefined to use its private volume. */
function keyToJoin(
  view: StoreView,
  stack: string,
  mount: FileMount,
  mounts: readonly PlannedMount[],
): string | undefined {
  const peers = mounts.filter(
    ({ service, secretName }) => secretName === mount.secretName && service !== mount.service,
  );
  const unprefixedSecretName = mount.secretName.slice(stack.length + 1);
  const fileKey = managedVolumeKey("shared", unprefixedSecretName);
  const existingKeys = peers.flatMap(({ existingKey }) => existingKey ?? []).sort();
  if (existingKeys.length > 0)
    return existingKeys.find((key) => hasData(view, stack, key)) ?? existingKeys[0];
  const needsFileVolume =
    peers.length > 0 || hasData(view, stack, fileKey) || isSharedForOtherFile(view, stack, mount);
  return needsFileVolume ? fileKey : undefined;
}

/** Whether another service has joined the mount's private volume while that path had a different file. */
function isSharedForOtherFile(view: StoreView, stack: string, mount: FileMount): boolean {
  return [...view.all("service")]
    .flatMap(({ spec }) => (stackOfSpec(spec) === stack ? fileMountsOf(spec) : []))
    .some(
      ({ sharedKey, secretName }) =>
        sharedKey === mount.privateKey && secretName !== mount.secretName,
    );
}

/** Matches by prefix, to include the volumes of other replicas, whose names end in their slot number. */
function hasData(view: StoreView, stack: string, key: string): boolean {
  const copies = [...view.all("node")].flatMap((node) => inventoryOf(node)?.copies ?? []);
  return [...view.all("volume"), ...copies].some(({ name }) => name.startsWith(`${stack}_${key}`));
}
