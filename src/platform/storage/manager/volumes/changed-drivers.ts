import { isDeepStrictEqual } from "node:util";
import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { failedPrecondition } from "../../../../base/errors.ts";
import type { Mount } from "../../../../gen/skep/Mount.ts";
import type { Service } from "../../../../gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../gen/skep/ServiceSpec.ts";
import type { VolumeCopy } from "../../../../gen/skep/VolumeCopy.ts";
import { mayStillRun } from "../../../../model/may-still-run.ts";
import { constraintsAllow } from "../../../../model/volumes/allowed-nodes.ts";
import { type CopyOnNode, hostnameOf, inventoryOf } from "../../../../model/volumes/copies.ts";
import {
  hasConflictingOptions,
  optionsDigestOf,
} from "../../../../model/volumes/driver-options.ts";
import { volumeNamed, volumeNameMatchersOf } from "../../../../model/volumes/task-volumes.ts";
import type { StoreView } from "../../../../store/store-view.ts";

/**
 * Throws FAILED_PRECONDITION if a spec changes the driver or options of an existing volume in a way that would be
 * ignored, or would hide its data. Nodes apply all other changes. A mount that is unchanged from `before` always
 * passes, so that its service can still be updated.
 */
export function checkChangedDrivers(
  view: StoreView,
  service: Pick<Service, "id" | "spec">,
  before: ServiceSpec | null,
): void {
  const nameMatcherFor = volumeNameMatchersOf(service);
  const mountsBefore = namedMountsOf(before);
  for (const mount of namedMountsOf(service.spec)) {
    const earlier = mountsBefore.filter(({ source }) => source === mount.source);
    if (earlier.some((old) => isSameStorage(old, mount))) continue;
    const matchesName = nameMatcherFor(mount.source); // The source may be a template.
    for (const { node, copy } of reachableCopies(view, service.spec)) {
      const reason =
        matchesName(copy.name) && changeBlocker(view, { node, copy }, mount, earlier[0]);
      if (!reason) continue;
      throw failedPrecondition(
        `service ${service.spec?.annotations?.name}: the driver or options of volume ${copy.name} cannot be changed, because on node ${hostnameOf(node)} ${reason}`,
      );
    }
  }
}

/**
 * The volumes whose driver options nodes should apply: those that a spec update has set or changed. Options stored by
 * an older Skep version stay ignored until they are changed.
 */
export function appliedVolumesOf(
  spec: ServiceSpec | null,
  before: Service | undefined,
): Pick<Service, "appliedVolumes"> {
  const mountsBefore = namedMountsOf(before?.spec ?? null);
  const changed = namedMountsOf(spec)
    // Comparing with no options selects the mounts that set any.
    .filter((mount) => hasConflictingOptions({}, mount.volume?.driverOptions ?? {}))
    .filter((mount) => !mountsBefore.some((old) => isSameStorage(old, mount)))
    .map(({ source }) => source);
  // Retain sources that only the previous spec has, in case of a rollback.
  const retained = (before?.appliedVolumes?.sources ?? []).filter((source) =>
    [...mountsBefore, ...namedMountsOf(spec)].some((mount) => mount.source === source),
  );
  const sources = [...new Set([...retained, ...changed])];
  return sources.length === 0 ? {} : { appliedVolumes: { sources } };
}

/** Whether two mounts name the same volume, driver and options. */
export function isSameStorage(a: Mount, b: Mount): boolean {
  return a.source === b.source && isDeepStrictEqual(storageOf(a), storageOf(b));
}

/** All volume copies on the nodes that satisfy the spec's constraints. */
export function reachableCopies(view: StoreView, spec: ServiceSpec | null): CopyOnNode[] {
  return [...view.all("node")]
    .filter((node) => constraintsAllow(spec?.task, node))
    .flatMap((node) => inventoryOf(node)?.copies.map((copy) => ({ node, copy })) ?? []);
}

const renameAdvice = "give the new volume another name";

function changeBlocker(
  view: StoreView,
  { node, copy }: CopyOnNode,
  mount: Mount,
  earlier: Mount | undefined,
): string | undefined {
  const desired = storageOf(mount);
  if (copy.state === "COPY_ACTIVE" && !desired.isPlain) {
    const remove = `\`skep volume rm --cluster ${copy.name}\``;
    if (!copy.isEmpty) {
      return `it has data that would be left behind: ${renameAdvice} and copy the data, or delete the data with ${remove} once no service mounts it`;
    }
    if (desired.plugin !== undefined)
      return `it has the driver local: ${renameAdvice}, or run ${remove}`;
    const isInUse = view
      .tasksOfNode(node.id)
      .some((task) => mayStillRun(task) && volumeNamed(task, copy.name));
    return isInUse || copy.containers.length > 0
      ? `it is in use, and may get data at any time: ${renameAdvice}, or first scale its services to 0 and remove its containers`
      : undefined;
  }
  if (copy.state !== "COPY_EXTERNAL") return undefined;
  // Outside a stack, a mount without options accepts the existing volume. In a stack, it declares a plain volume.
  if (desired.isPlain && mount.volume?.labels[stackLabel] === undefined) return undefined;
  return (earlier && editBlocker(mount, earlier)) ?? ignoredOptionsBlocker(view, copy, mount);
}

// Compares with the volume itself, which outlives the service that created it.
function ignoredOptionsBlocker(
  view: StoreView,
  { name, labels, storage }: VolumeCopy,
  mount: Mount,
): string | undefined {
  const { plugin, options, isPlain } = storageOf(mount);
  // Options that a service has had all along do no new harm.
  const isInUse = [...view.all("service")].some(
    ({ spec, pendingDelete }) =>
      !pendingDelete && namedMountsOf(spec).some((other) => isSameStorage(other, mount)),
  );
  if (!storage || isInUse) return undefined;
  // A volume without a stack's label was created by hand, for the stack to use.
  if (isPlain && labels[stackLabel] !== undefined) return leftOnDevice(storage.place);
  // A node has no record of the options if another node has created the plugin's volume.
  const accepted = [options, {}].map(optionsDigestOf);
  if (plugin === undefined || !hasLiteralOptions(mount) || accepted.includes(storage.optionsDigest))
    return undefined;
  return `it exists with other options, and a plugin takes them only at the creation: ${renameAdvice}, or name those that \`skep volume inspect ${name}\` shows there`;
}

function leftOnDevice(device: string | undefined): string {
  return `its data is on ${device}, and would be left behind: ${renameAdvice}, or declare it as external to keep it as it is`;
}

function editBlocker(mount: Mount, earlier: Mount): string | undefined {
  const desired = storageOf(mount);
  const previous = storageOf(earlier);
  if (previous.plugin !== undefined || (desired.plugin !== undefined && !previous.isPlain)) {
    return `it exists already, and a plugin takes a volume and its options only at the creation: ${renameAdvice}`;
  }
  return desired.isPlain ? leftOnDevice(previous.options["device"]) : undefined;
}

/** Whether the mount has driver options, and none is a template, which only its node can expand. */
export function hasLiteralOptions(mount: Mount): boolean {
  const values = Object.values(storageOf(mount).options);
  return values.length > 0 && !values.some((value) => value.includes("{{"));
}

export function namedMountsOf(spec: ServiceSpec | null): Mount[] {
  const mounts = spec?.task?.container?.mounts ?? [];
  return mounts.filter(({ type, source }) => type === "VOLUME" && source !== "");
}

export function storageOf({ volume }: Mount) {
  const driver = (volume?.driver ?? "").replace(/:latest$/, "");
  const plugin = driver === "" || driver === "local" ? undefined : driver;
  const options = { ...volume?.driverOptions };
  return { plugin, options, isPlain: plugin === undefined && Object.keys(options).length === 0 };
}
